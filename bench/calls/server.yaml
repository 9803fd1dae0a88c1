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
  # Over gRPC, a workload ends by closing its connections. The servers then judge these outages for a while, on the core that they share.
  # Larger services make fewer outages.
  - {workload: deregister, protocol: grpc, instances: 64, count: 10000, duration: 10s}
  - {workload: register, protocol: grpc, instances: 64, count: 10000, duration: 10s}
