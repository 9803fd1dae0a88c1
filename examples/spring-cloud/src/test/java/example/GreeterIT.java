package example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.alibaba.cloud.nacos.NacosConfigManager;
import java.time.Duration;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.web.client.TestRestTemplate;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.test.annotation.DirtiesContext;

/** Tests the application against a real server. Changes arrive asynchronously, so the tests wait for them. */
@SpringBootTest(
        webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT, // Spring registers only a real web server.
        properties = {"ROLLCALL_NAMESPACE=", "ROLLCALL_USER="}) // The shell may have the values of another server.
@DirtiesContext // The application deregisters while the server still runs.
class GreeterIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @BeforeAll
    static void startRollcall() throws Exception {
        RollcallServer.start();
    }

    @Test
    void findsItsInstance(@Autowired DiscoveryClient discovery, @LocalServerPort int port) {
        await().atMost(TIMEOUT).untilAsserted(() ->
                assertThat(discovery.getInstances("greeter")).extracting(ServiceInstance::getPort).containsExactly(port));
    }

    @Test
    void refreshesTheGreeting(@Autowired TestRestTemplate http, @Autowired NacosConfigManager configs) throws Exception {
        assertThat(http.getForObject("/greeting", String.class)).isEqualTo("Hello\n");

        assertThat(configs.getConfigService().publishConfig("greeter.yaml", "DEFAULT_GROUP", "greeting: Good morning")).isTrue();

        await().atMost(TIMEOUT).untilAsserted(() ->
                assertThat(http.getForObject("/greeting", String.class)).isEqualTo("Good morning\n"));
    }
}
