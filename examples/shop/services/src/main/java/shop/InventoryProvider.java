package shop;

import org.apache.dubbo.config.annotation.DubboService;
import org.springframework.context.annotation.Profile;
import org.springframework.core.env.Environment;

/** Serves the interface Inventory. Each call reads the current configuration. */
@DubboService
@Profile("stock")
public class InventoryProvider implements Inventory {
    private final Environment environment;

    InventoryProvider(Environment environment) {
        this.environment = environment;
    }

    @Override
    public int available() {
        AccessLog.record("available");
        return environment.getRequiredProperty("available", Integer.class);
    }
}
