import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import java.lang.reflect.Proxy;
import java.util.Properties;
import java.util.function.Consumer;

/** The commands for configurations. Calls that only newer SDKs have are made by reflection. */
final class Configs {
    private final ConfigService service;
    private final Consumer<Wire.Line> out;

    Configs(Properties shared, String namespace, Consumer<Wire.Line> out) throws Exception {
        Properties properties = new Properties();
        properties.putAll(shared);
        properties.setProperty("namespace", namespace);
        // With two threads, the default on two cores, a fuzzy watch of 3.0.3 waits for itself.
        properties.setProperty("clientWorkerThreadCount", "4");
        String labels = System.getenv("SDK_LABEL");
        if (labels != null) {
            properties.setProperty("nacos.app.conn.labels", labels);
        }
        this.service = NacosFactory.createConfigService(properties);
        this.out = out;
    }

    /** Runs a command and returns the text of its answer. */
    String run(Wire.Order order) throws Exception {
        switch (order.op) {
            case "config_get":
                return service.getConfig(order.dataId, order.group, 3000);
            case "config_publish":
                return done(publish(order));
            case "config_remove":
                return done(service.removeConfig(order.dataId, order.group));
            case "config_listen":
                service.addListener(order.dataId, order.group, new AbstractListener() {
                    @Override
                    public void receiveConfigInfo(String content) {
                        report(order.dataId, content);
                    }
                });
                return null;
            case "config_watch":
                watch(order);
                return null;
            default:
                throw new IllegalArgumentException("no order " + order.op);
        }
    }

    private boolean publish(Wire.Order order) throws Exception {
        if (order.casMd5 == null) {
            return service.publishConfig(order.dataId, order.group, order.content);
        }
        return (Boolean) ConfigService.class.getMethod("publishConfigCas", String.class, String.class, String.class, String.class)
                .invoke(service, order.dataId, order.group, order.content, order.casMd5);
    }

    /** Begins a fuzzy watch. It reports the kind of each change as the content of its key. */
    private void watch(Wire.Order order) throws Exception {
        Class<?> type = Class.forName("com.alibaba.nacos.api.config.listener.FuzzyWatchEventWatcher");
        Object watcher = Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (self, method, args) -> {
            switch (method.getName()) {
                case "onEvent":
                    report(property(args[0], "getDataId"), property(args[0], "getChangedType"));
                    return null;
                case "hashCode":
                    return System.identityHashCode(self);
                case "equals":
                    return self == args[0];
                default:
                    return null;
            }
        });
        Object keys = ConfigService.class.getMethod("fuzzyWatchWithGroupKeys", String.class, String.class, type)
                .invoke(service, order.dataId, order.group, watcher);
        ((java.util.concurrent.Future<?>) keys).get();
    }

    private static String property(Object event, String getter) throws Exception {
        return (String) event.getClass().getMethod(getter).invoke(event);
    }

    private void report(String dataId, String content) {
        Wire.Line line = new Wire.Line();
        line.dataId = dataId;
        line.text = content;
        out.accept(line);
    }

    private static String done(boolean ok) {
        if (!ok) {
            throw new IllegalStateException("the SDK answered false");
        }
        return null;
    }
}
