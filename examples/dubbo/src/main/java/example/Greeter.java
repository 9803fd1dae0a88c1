package example;

/** The interface that the provider and the consumer share. */
public interface Greeter {
    String greet(String name);
}
