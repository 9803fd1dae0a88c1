package example;

import org.apache.dubbo.config.annotation.DubboService;
import org.springframework.context.annotation.Profile;

/** Serves the interface Greeter. */
@DubboService
@Profile("provider")
public class Provider implements Greeter {
    @Override
    public String greet(String name) {
        return "Hello, " + name;
    }
}
