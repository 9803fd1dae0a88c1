dubbo:
  application:
    qos-enable: false
    # Consumers use application-level discovery, and never fall back to interfaces.
    service-discovery.migration: FORCE_APPLICATION
  registry:
    address: nacos://${ROLLCALL_SERVER:127.0.0.1:8848}
    username: ${ROLLCALL_USER:}
    password: ${ROLLCALL_PASSWORD:}
    parameters:
      namespace: ${ROLLCALL_NAMESPACE:public}
    # Providers register one instance for the application, and none for each interface.
    register-mode: instance

---
spring.config.activate.on-profile: provider
dubbo:
  application.name: greeter-provider
  protocol:
    name: tri
    port: -1 # the first free port from 50051

---
spring.config.activate.on-profile: consumer
dubbo:
  application.name: greeter-consumer
