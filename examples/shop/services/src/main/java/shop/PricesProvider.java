package shop;

import org.apache.dubbo.config.annotation.DubboService;
import org.springframework.context.annotation.Profile;
import org.springframework.core.env.Environment;

/** Serves the interface Prices. Each call reads the current configuration. */
@DubboService
@Profile("prices")
public class PricesProvider implements Prices {
    private final Environment environment;

    PricesProvider(Environment environment) {
        this.environment = environment;
    }

    @Override
    public int price() {
        AccessLog.record("price");
        return environment.getRequiredProperty("price", Integer.class);
    }
}
