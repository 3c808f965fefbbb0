import io.apicurio.registry.utils.converter.AvroConverter;
import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.RecordChangeEvent;
import io.debezium.engine.format.ChangeEventFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.Converter;
import org.apache.kafka.connect.storage.StringConverter;

/**
 * Sends the table outbox to Kafka with Debezium's engine and its outbox router. Arguments: brokers, port, and for MySQL the database.
 * With the system property apicurio, the address of that registry, payloads become Avro records.
 */
public class Outbox {
    public static void main(String[] args) throws Exception {
        Properties client = new Properties();
        client.put("bootstrap.servers", args[0]);
        client.put("acks", "all");
        KafkaProducer<String, byte[]> producer = new KafkaProducer<>(client, new StringSerializer(), new ByteArraySerializer());

        Properties engine = new Properties();
        engine.put("name", "outbox");
        engine.put("offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore");
        engine.put("offset.flush.interval.ms", "1000");
        engine.put("topic.prefix", "shop");
        engine.put("snapshot.mode", "no_data");
        engine.put("database.hostname", "127.0.0.1");
        engine.put("database.port", args[1]);
        engine.put("database.user", "test");
        engine.put("database.password", "test");
        if (args.length == 2) {
            engine.put("connector.class", "io.debezium.connector.postgresql.PostgresConnector");
            engine.put("plugin.name", "pgoutput");
            engine.put("publication.autocreate.mode", "filtered");
            engine.put("database.dbname", "postgres");
            engine.put("table.include.list", "public.outbox");
        } else {
            engine.put("connector.class", "io.debezium.connector.mysql.MySqlConnector");
            engine.put("database.server.id", "77");
            engine.put("schema.history.internal", "io.debezium.relational.history.MemorySchemaHistory");
            engine.put("include.schema.changes", "false");
            engine.put("table.include.list", args[2] + ".outbox");
        }
        engine.put("transforms", "outbox");
        engine.put("transforms.outbox.type", "io.debezium.transforms.outbox.EventRouter");

        String apicurio = System.getProperty("apicurio");
        Converter converter = apicurio == null ? new StringConverter() : new AvroConverter<>();
        if (apicurio == null) {
            converter.configure(Map.of(), false);
        } else {
            engine.put("transforms.outbox.table.expand.json.payload", "true");
            converter.configure(Map.of("apicurio.registry.url", apicurio + "/apis/registry/v2", "apicurio.registry.auto-register", "true"), false);
        }

        DebeziumEngine.ChangeConsumer<RecordChangeEvent<SourceRecord>> consumer = (List<RecordChangeEvent<SourceRecord>> batch,
                DebeziumEngine.RecordCommitter<RecordChangeEvent<SourceRecord>> committer) -> {
            for (RecordChangeEvent<SourceRecord> event : batch) {
                SourceRecord r = event.record();
                byte[] value = converter.fromConnectData(r.topic(), r.valueSchema(), r.value());
                ProducerRecord<String, byte[]> record = new ProducerRecord<>(r.topic(), (String) r.key(), value);
                r.headers().forEach(h -> record.headers().add(h.key(), h.value().toString().getBytes()));
                producer.send(record);
            }
            producer.flush();
            for (RecordChangeEvent<SourceRecord> event : batch) {
                committer.markProcessed(event);
            }
            committer.markBatchFinished();
        };
        DebeziumEngine.create(ChangeEventFormat.of(Connect.class)).using(engine).notifying(consumer).build().run();
    }
}
