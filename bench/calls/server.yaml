# Single calls on one server, 64 at a time. Calls that leave work behind come last.
name: calls
rounds: 3
defaults:
  protocol: [http, grpc]
  warmup: 200ms
  duration: 1s
workloads:
  - workload: config-read
  - workload: query
  - workload: beat
  # Writes end after a count, so that every server holds the same data and takes the same snapshots.
  - {workload: config-publish, count: 10000, duration: 10s}
  - {workload: register, protocol: http, count: 10000, duration: 10s}
  - {workload: deregister, protocol: http, count: 10000, duration: 10s}
  # Writes over gRPC come last, because they end by closing connections that still have instances. Each server then
  # examines the services that lost instances, which takes the shared core from later workloads. Larger services are fewer to examine.
  - {workload: deregister, protocol: grpc, instances: 64, count: 10000, duration: 10s}
  - {workload: register, protocol: grpc, instances: 64, count: 10000, duration: 10s}
