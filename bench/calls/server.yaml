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
  - workload: register
    count: 10000
  - workload: deregister
    count: 10000
  - workload: config-publish
