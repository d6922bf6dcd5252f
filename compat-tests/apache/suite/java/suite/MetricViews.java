package suite;

import com.yammer.metrics.core.Gauge;
import com.yammer.metrics.core.Histogram;
import com.yammer.metrics.core.Meter;
import com.yammer.metrics.core.Metric;
import com.yammer.metrics.core.MetricName;
import com.yammer.metrics.core.MetricsRegistry;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;
import java.util.stream.DoubleStream;
import org.apache.kafka.common.metrics.Measurable;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.utils.internals.Sanitizer;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/**
 * The metrics that tests read in their own JVM. Each read scrapes the nodes. A metric that no node reports counts as
 * "internals" and never as zero, because most tests expect zero.
 */
public final class MetricViews {
    private static final String SOCKET_SERVER = "kafka_server_socket_server_metrics_";
    private static final String THROTTLE_TIME = "kafka_server_quota_throttle_time";
    private static final List<String> SOCKET_SERVER_NAMES = List.of(
            "successful-authentication-total",
            "failed-authentication-total",
            "failed-reauthentication-total",
            "expired-connections-killed-count");

    /** The nodes of which a scrape has shown a throttle time of the request quota. */
    private static final Set<Node> THROTTLING = Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    /** A broker's own registry. */
    public static Metrics metrics(Node node) {
        var metrics = new Metrics();
        for (String name : SOCKET_SERVER_NAMES) {
            add(metrics, name, "socket-server-metrics", Map.of(), () -> values(
                            List.of(node), SOCKET_SERVER + name.replace('-', '_'), Map.of())
                    .sum());
        }
        add(metrics, "exempt-request-time", "Request", Map.of(), () -> values(
                        List.of(node), "kafka_server_request_exempt_request_time", Map.of())
                .sum());
        for (Series series : node.series(THROTTLE_TIME)) {
            var labels = series.labels();
            // A test polls its consumer until this metric appears, and then expects the consumer to know it too. A
            // scrape is slow enough to include a response that the last poll missed, so the metric appears one read later.
            if (labels.get("resource").equals("Request") && series.value() > 0 && THROTTLING.add(node)) continue;
            var tags = Map.of(
                    "user", Sanitizer.sanitize(labels.getOrDefault("user", "")),
                    "client-id", labels.getOrDefault("clientId", ""));
            add(metrics, "throttle-time", labels.get("resource"), tags, new ThrottleTime(node, series));
        }
        return metrics;
    }

    /** Tests keep this metric and poll it without a pause, so it scrapes again only after some time. */
    private static final class ThrottleTime implements DoubleSupplier {
        private static final long VALID_MS = 100;

        private final Node node;
        private final Map<String, String> labels;
        private double averageMs;
        private long scrapedMs = System.currentTimeMillis();

        ThrottleTime(Node node, Series scraped) {
            this.node = node;
            labels = scraped.labels();
            averageMs = scraped.value();
        }

        @Override
        public double getAsDouble() {
            if (System.currentTimeMillis() - scrapedMs < VALID_MS) Node.pause(1);
            else {
                averageMs = node.series(THROTTLE_TIME).stream()
                        .filter(series -> series.labels().equals(labels))
                        .mapToDouble(Series::value)
                        .sum();
                scrapedMs = System.currentTimeMillis();
            }
            // Apache's average of no throttle times is NaN, where a scrape has 0.
            return averageMs == 0 ? Double.NaN : averageMs;
        }
    }

    private static void add(
            Metrics metrics, String name, String group, Map<String, String> tags, DoubleSupplier value) {
        Measurable measurable = (config, now) -> value.getAsDouble();
        metrics.addMetric(metrics.metricName(name, group, "", tags), measurable);
    }

    /** In Apache's tests all nodes share the JVM's Yammer registry, which their teardown empties. */
    static void registerYammerMetrics() {
        register("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec", "", meter(() -> (long) values(
                        Node.all().stream()
                                .filter(NodeViews::isActiveController)
                                .toList(),
                        "kafka_controller_controllerstats_uncleanleaderelections_total",
                        Map.of())
                .sum()));
        register("kafka.network", "SocketServer", "ExpiredConnectionsKilledCount", "", new Gauge<Double>() {
            @Override
            public Double value() {
                return values(Node.all(), "kafka_network_socketserver_expiredconnectionskilledcount", Map.of())
                        .sum();
            }
        });
        for (String request : List.of("Produce", "FetchConsumer")) {
            var histogram = Stub.of(Histogram.class, new Object() {
                double max() {
                    return values(Node.all(), "kafka_network_requestmetrics_throttletimems", Map.of("request", request))
                            .max()
                            .orElseThrow();
                }

                void processWith(Object jmxReporter, Object name, Object context) {}
            });
            register("kafka.network", "RequestMetrics", "ThrottleTimeMs", ",request=" + request, histogram);
        }
    }

    private static Meter meter(LongSupplier count) {
        return Stub.of(Meter.class, new Object() {
            long count() {
                return count.getAsLong();
            }

            void processWith(Object jmxReporter, Object name, Object context) {}

            void stop() {}
        });
    }

    private static void register(String group, String type, String name, String tags, Metric metric) {
        String bean = group + ":type=" + type + ",name=" + name + tags;
        try {
            var add = MetricsRegistry.class.getDeclaredMethod("getOrAdd", MetricName.class, Metric.class);
            add.setAccessible(true);
            add.invoke(KafkaYammerMetrics.defaultRegistry(), new MetricName(group, type, name, null, bean), metric);
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException(error);
        }
    }

    static DoubleStream values(List<Node> nodes, String name, Map<String, String> labels) {
        var found = nodes.stream()
                .flatMap(node -> node.series(name).stream())
                .filter(series -> series.has(labels))
                .toList();
        if (found.isEmpty()) throw Unsupported.internals("No node reports " + name);
        return found.stream().mapToDouble(Series::value);
    }
}
