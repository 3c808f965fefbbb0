import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.metrics.KafkaMetric;
import org.apache.kafka.common.metrics.MetricsReporter;
import org.apache.kafka.server.telemetry.ClientTelemetry;
import org.apache.kafka.server.telemetry.ClientTelemetryReceiver;
import org.apache.kafka.shaded.io.opentelemetry.proto.common.v1.KeyValue;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.Metric;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.MetricsData;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.NumberDataPoint;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.ResourceMetrics;
import org.apache.kafka.shaded.io.opentelemetry.proto.metrics.v1.ScopeMetrics;

// ClientMetrics is a broker's reporter that writes what clients push to the file of -Dclientmetrics.file, a line for each point:
// client id, whether it is the last push, name, kind, value, labels; with tabs between them.
public class ClientMetrics implements MetricsReporter, ClientTelemetry {
    // premain is there because a -javaagent is on the class path beside Kafka's jars.
    public static void premain(String arguments) {}

    public ClientTelemetryReceiver clientReceiver() {
        return (context, payload) -> {
            try {
                StringBuilder lines = new StringBuilder();
                for (ResourceMetrics of : MetricsData.parseFrom(payload.data()).getResourceMetricsList())
                    for (ScopeMetrics scope : of.getScopeMetricsList())
                        for (Metric metric : scope.getMetricsList())
                            for (NumberDataPoint point : points(metric)) {
                                Map<String, String> labels = new TreeMap<>();
                                for (List<KeyValue> pairs : List.of(of.getResource().getAttributesList(), point.getAttributesList()))
                                    for (KeyValue pair : pairs)
                                        labels.put(pair.getKey(), pair.getValue().getStringValue());
                                lines.append(String.join("\t", context.clientId(), "" + payload.isTerminating(), metric.getName(), kind(metric),
                                    "" + point.getAsDouble(), "" + labels)).append("\n");
                            }
                Files.writeString(Path.of(System.getProperty("clientmetrics.file")), lines, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            } catch (IOException e) {
                throw new RuntimeException(e);
            }
        };
    }

    private static List<NumberDataPoint> points(Metric metric) {
        return metric.hasSum() ? metric.getSum().getDataPointsList() : metric.getGauge().getDataPointsList();
    }

    private static String kind(Metric metric) {
        return metric.hasSum() ? metric.getSum().getAggregationTemporality() + (metric.getSum().getIsMonotonic() ? " MONOTONIC" : "") : "GAUGE";
    }

    public void configure(Map<String, ?> settings) {}
    public void init(List<KafkaMetric> metrics) {}
    public void metricChange(KafkaMetric metric) {}
    public void metricRemoval(KafkaMetric metric) {}
    public void close() {}
}
