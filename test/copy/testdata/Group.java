import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A member of a consumer group. It reads each partition up to a share of its end, and commits. It writes the header "number" of each
 * record.
 *
 * <p>Arguments: brokers, group, pattern of topics, share from 0 to 1, auto.offset.reset.
 */
public class Group {
    public static void main(String[] args) throws Exception {
        Map<String, Object> config = Map.of(
                "bootstrap.servers", args[0],
                "group.id", args[1],
                "auto.offset.reset", args[4],
                "enable.auto.commit", "false",
                "isolation.level", "read_committed",
                "max.poll.records", "10000");
        double share = Double.parseDouble(args[3]);

        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                var out = new DataOutputStream(new BufferedOutputStream(System.out))) {
            Map<TopicPartition, Long> stops = new HashMap<>();
            Map<TopicPartition, OffsetAndMetadata> reached = new HashMap<>();
            consumer.subscribe(Pattern.compile(args[2]));

            do {
                var records = consumer.poll(Duration.ofMillis(200));
                if (stops.isEmpty()) {
                    consumer.endOffsets(consumer.assignment()).forEach((partition, end) -> stops.put(partition, (long) (end * share)));
                }

                for (ConsumerRecord<byte[], byte[]> record : records) {
                    var partition = new TopicPartition(record.topic(), record.partition());
                    if (record.offset() < stops.get(partition)) {
                        out.write(record.headers().lastHeader("number").value());
                    }
                }

                stops.forEach((partition, stop) -> {
                    if (!reached.containsKey(partition) && consumer.position(partition) >= stop) {
                        reached.put(partition, new OffsetAndMetadata(stop));
                        consumer.pause(List.of(partition));
                    }
                });
            } while (stops.isEmpty() || reached.size() < stops.size());

            consumer.commitSync(reached);
        }
    }
}
