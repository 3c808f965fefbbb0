import java.util.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

/** A client of clients_test.go. */
public class Produce {
    static volatile boolean stopped;

    public static void main(String[] args) throws Exception {
        String[] topics = args[1].split(",");
        Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
        for (String codec : args[2].split(",")) {
            Map<String, Object> config = Map.of("bootstrap.servers", args[0], "compression.type", codec, "delivery.timeout.ms", 3_600_000,
                "max.block.ms", 3_600_000, "reconnect.backoff.max.ms", 100, "retry.backoff.max.ms", 100);
            producers.put(codec, new KafkaProducer<>(config, new StringSerializer(), new StringSerializer()));
        }
        new Thread(() -> {
            new Scanner(System.in).hasNext();
            stopped = true;
        }).start();
        int n = 0;
        for (; !stopped; n++) {
            for (var entry : producers.entrySet()) {
                String stream = "java/" + entry.getKey();
                var record = new ProducerRecord<>(topics[n % topics.length], stream + " " + n % 24, stream + " " + n + " " + "x".repeat(200));
                entry.getValue().send(record, (metadata, error) -> {
                    if (error != null || metadata.offset() >= 0) {
                        System.err.println(error != null ? error : "an offset: " + metadata);
                        Runtime.getRuntime().halt(1);
                    }
                });
            }
            Thread.sleep(20);
        }
        producers.values().forEach(KafkaProducer::close);
        System.out.println(n);
    }
}
