package example;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** Spring creates this controller anew when greeter.yaml changes. */
@RefreshScope
@RestController
class GreetingController {
    private final String greeting;
    private final RestTemplate services;

    GreetingController(@Value("${greeting}") String greeting, RestTemplate services) {
        this.greeting = greeting;
        this.services = services;
    }

    @GetMapping(path = "/greeting", produces = "text/plain")
    String greeting() {
        return greeting + "\n";
    }

    /** Finds an instance of the service greeter in the registry, and calls it. */
    @GetMapping(path = "/call", produces = "text/plain")
    String call() {
        return services.getForObject("http://greeter/greeting", String.class);
    }
}
