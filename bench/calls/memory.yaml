# The memory of a new server with 100,000 instances in 10,000 services.
name: memory
workloads:
  - workload: fill
    protocol: grpc
    duration: 2s
