import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.EventListener;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Properties;

/**
 * Drives nacos-client for the compatibility tests: reads commands from standard input
 * and writes what the SDK reports to standard output, one JSON object a line.
 * Arguments: SDK version, server host, server port, namespace.
 */
public final class Driver {
    private static final Gson GSON = new Gson();

    private final PrintStream out;
    private final Properties properties = new Properties();
    private final NamingService naming;
    private final String namespace;
    private Configs configs;

    private Driver(PrintStream out, String server, String namespace) throws Exception {
        this.out = out;
        this.namespace = namespace;
        properties.setProperty("serverAddr", server);
        properties.setProperty("namespace", namespace.isEmpty() ? "public" : namespace);
        set("username", "SDK_USERNAME");
        set("password", "SDK_PASSWORD");
        set("accessKey", "SDK_ACCESS_KEY");
        set("secretKey", "SDK_SECRET_KEY");
        naming = NacosFactory.createNamingService(properties);
    }

    /** Sets a property from the environment, if it is there. */
    private void set(String property, String variable) {
        String value = System.getenv(variable);
        if (value != null) {
            properties.setProperty(property, value);
        }
    }

    public static void main(String[] args) throws Exception {
        PrintStream out = new PrintStream(System.out, false, "UTF-8");
        System.setOut(System.err); // standard output is only for the protocol
        Driver driver = new Driver(out, args[1] + ":" + args[2], args[3]);
        Wire.Line ready = new Wire.Line();
        ready.ready = "nacos-client " + args[0];
        driver.print(ready);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
        for (String text = in.readLine(); text != null; text = in.readLine()) {
            driver.obey(GSON.fromJson(text, Wire.Order.class));
        }
        System.exit(0);
    }

    private synchronized void print(Wire.Line line) {
        out.println(GSON.toJson(line));
        out.flush();
    }

    private void obey(Wire.Order order) {
        Wire.Line answer = new Wire.Line();
        answer.id = order.id;
        try {
            run(order, answer);
        } catch (Exception e) {
            e.printStackTrace();
            answer.error = e.toString();
        }
        print(answer);
    }

    private void run(Wire.Order order, Wire.Line answer) throws Exception {
        switch (order.op) {
            case "register":
                Calls.register(naming, order);
                break;
            case "deregister":
                Calls.deregister(naming, order);
                break;
            case "update":
                Calls.update(properties, order);
                break;
            case "lookup":
                answer.hosts = Wire.Host.all(Calls.lookup(naming, order));
                break;
            case "batch":
                Calls.batch(naming, order);
                break;
            case "config":
                answer.text = config(order.service, order.group);
                break;
            case "subscribe":
                Calls.subscribe(naming, order, listener(order.service));
                break;
            case "status":
                answer.text = naming.getServerStatus();
                break;
            default:
                if (configs == null) {
                    configs = new Configs(properties, namespace, this::print);
                }
                answer.text = configs.run(order);
        }
    }

    /** Reads, watches and publishes a configuration. It keeps listening. */
    private String config(String dataId, String group) throws Exception {
        ConfigService configs = NacosFactory.createConfigService(properties);
        String text = "get: " + configs.getConfig(dataId, group, 3000);
        configs.addListener(dataId, group, new AbstractListener() {
            @Override
            public void receiveConfigInfo(String content) {
                System.err.println("the listener received " + content);
            }
        });
        try {
            return text + "; publish: " + configs.publishConfig(dataId, group, "a");
        } catch (NacosException e) {
            return text + "; publish: " + e;
        }
    }

    private EventListener listener(String service) {
        return event -> {
            Wire.Line told = new Wire.Line();
            told.service = service;
            told.hosts = Wire.Host.all(((NamingEvent) event).getInstances());
            print(told);
        };
    }
}
