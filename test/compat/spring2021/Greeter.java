package greeter;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Registers itself, and answers with the current value of the property greeting. */
@SpringBootApplication
@RestController
public class Greeter {
    private final Environment environment;

    public Greeter(Environment environment) {
        this.environment = environment;
    }

    @GetMapping("/")
    public String greeting() {
        return environment.getProperty("greeting", "");
    }

    public static void main(String[] args) {
        SpringApplication.run(Greeter.class, args);
    }
}
