package example;

import org.apache.dubbo.config.annotation.DubboReference;
import org.springframework.boot.CommandLineRunner;
import org.springframework.context.annotation.Profile;
import org.springframework.stereotype.Component;

/** Calls a provider once. */
@Component
@Profile("consumer")
public class Consumer implements CommandLineRunner {
    // Without providedBy, Dubbo reads the name of the providing application from a configuration.
    @DubboReference(timeout = 30_000)
    private Greeter greeter;

    @Override
    public void run(String... args) {
        System.out.println(greeter.greet("Dubbo"));
    }
}
