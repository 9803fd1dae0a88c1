# A server for development, without a login. Only this machine can reach the published port.
services:
  rollcall:
    build:
      context: ../..
      args: [GOPROXY, GO_IMAGE]
    environment:
      ROLLCALL_AUTH: 'off'
      ROLLCALL_IMPORT_CONFIGS: /configs
    volumes: ['./configs:/configs:ro']
    ports: ['127.0.0.1:18848:8848']
    healthcheck: {test: [CMD, rollcall, ready], interval: 2s}
