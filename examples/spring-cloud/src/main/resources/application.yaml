server:
  address: 127.0.0.1
  port: 0 # any free port

spring:
  application:
    name: greeter
  config:
    import: nacos:greeter.yaml
  cloud:
    nacos:
      server-addr: ${ROLLCALL_SERVER:127.0.0.1:8848}
      username: ${ROLLCALL_USER:}
      password: ${ROLLCALL_PASSWORD:}
      config:
        namespace: ${ROLLCALL_NAMESPACE:}
      discovery:
        namespace: ${ROLLCALL_NAMESPACE:}
        ip: ${server.address}
    loadbalancer:
      cache:
        enabled: false # With the cache, callers keep calling a stopped instance for a while.
