# Single calls to one of three members: 200 a second, and 64 at a time.
name: calls on a cluster
rounds: 3
defaults:
  protocol: grpc
  warmup: 200ms
  duration: 1500ms
workloads:
  - workload: config-read
    connections: 32
    rate: 200
    warmup: 1500ms # until the publishes of the preparation are in the history
  - workload: config-read
  - workload: query
  - workload: register
    connections: 32
    rate: 200
    count: 1000
  - workload: config-publish
