import io.apicurio.registry.serde.avro.AvroKafkaDeserializer;
import io.apicurio.registry.serde.avro.AvroKafkaSerializer;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericRecord;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * A program that keeps users in a compacted topic, with Avro keys and values in Confluent's format. Its arguments are "write" or "read",
 * the brokers, the registry and the topic. It writes lines of "id name", where an id alone is a deletion. It reads each user's state.
 */
public class Users {
    static final Schema KEY = new Schema.Parser().parse(
        "{\"type\":\"record\",\"name\":\"UserKey\",\"fields\":[{\"name\":\"id\",\"type\":\"long\"}]}");
    static final Schema VALUE = new Schema.Parser().parse(
        "{\"type\":\"record\",\"name\":\"User\",\"fields\":[{\"name\":\"name\",\"type\":\"string\"}]}");

    public static void main(String[] args) throws Exception {
        Map<String, Object> config = new HashMap<>();
        config.put("bootstrap.servers", args[1]);
        config.put("apicurio.registry.url", args[2]);
        config.put("apicurio.registry.as-confluent", true);
        config.put("apicurio.registry.use-id", "contentId");
        config.put("apicurio.registry.headers.enabled", false);
        config.put("apicurio.registry.find-latest", true);

        if (args[0].equals("write")) {
            write(config, args[3]);
        } else {
            read(config, args[3]);
        }
        System.exit(0); // the registry's client leaves threads behind
    }

    static void write(Map<String, Object> config, String topic) throws Exception {
        config.put("key.serializer", AvroKafkaSerializer.class);
        config.put("value.serializer", AvroKafkaSerializer.class);
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));

        try (KafkaProducer<GenericRecord, GenericRecord> producer = new KafkaProducer<>(config)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                String[] words = line.split(" ");
                GenericRecord key = record(KEY, Long.parseLong(words[0]));
                GenericRecord value = words.length > 1 ? record(VALUE, words[1]) : null;
                producer.send(new ProducerRecord<>(topic, key, value)).get();
            }
        }
    }

    static GenericRecord record(Schema schema, Object field) {
        GenericRecord record = new GenericData.Record(schema);
        record.put(0, field);
        return record;
    }

    static void read(Map<String, Object> config, String topic) {
        config.put("key.deserializer", AvroKafkaDeserializer.class);
        config.put("value.deserializer", AvroKafkaDeserializer.class);
        Map<Long, String> users = new TreeMap<>();

        try (KafkaConsumer<GenericRecord, GenericRecord> consumer = new KafkaConsumer<>(config)) {
            for (int number = 0; number < consumer.partitionsFor(topic).size(); number++) {
                TopicPartition partition = new TopicPartition(topic, number);
                consumer.assign(List.of(partition));
                consumer.seekToBeginning(List.of(partition));
                long end = consumer.endOffsets(List.of(partition)).get(partition);

                while (consumer.position(partition) < end) {
                    for (ConsumerRecord<GenericRecord, GenericRecord> record : consumer.poll(Duration.ofMillis(100))) {
                        Long id = (Long) record.key().get("id");
                        if (record.value() == null) {
                            users.remove(id);
                        } else {
                            users.put(id, record.value().get("name").toString());
                        }
                    }
                }
            }
        }
        users.forEach((id, name) -> System.out.println(id + " " + name));
    }
}
