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
  - workload: register
    count: 10000
    duration: 10s
  - workload: deregister
    count: 10000
    duration: 10s
  - workload: config-publish
    count: 10000
    duration: 10s
