# The memory of a new server a minute after 100,000 registrations in 10,000 services.
name: memory
workloads:
  - workload: fill
    protocol: grpc
    duration: 60s
