// Package clientconfig translates configuration files of other Kafka clients to Java's names. The rest of omnibus knows only
// these names. The library and the command share this translation.
//
//	client.properties    bootstrap.servers=k:9092             Java          as they are
//	kcat.conf            metadata.broker.list=k               librdkafka    names, values, and several settings in one
//	rpk.yaml             profiles: [{kafka_api: {brokers: …   rpk           a profile
//
// Rules:
//
//  1. A name has the meaning that it has in its dialect. For example, linger.ms may be 0.5 in librdkafka, and batch.size
//     has the same meaning in both. A file may also have Java names that its dialect does not have.
//  2. Nothing is ignored silently. A setting without a meaning in omnibus becomes a note with advice. A setting that would
//     make the producer do something else than requested is a mistake.
//  3. Only those defaults of a dialect apply that determine the partition of a record. This is librdkafka's partitioner,
//     because another one would put the records of a key in another partition. For safety, timeouts and speed, omnibus
//     keeps its own defaults, and lists the differences (DefaultsDifferences). A login never chooses the partitioner: see Detect.
//  4. The dialect of a file is detected by names that only one dialect has. A file without such names is Java's. A file
//     with such names of both is a mistake unless --dialect is given.
//  5. Messages of this package never contain the values of settings.
//
// A translation always covers all settings together, not one line at a time. For example, sasl.username and sasl.password
// become one login, and one of them may come from a flag and the other from the file.
//
// Two alternatives were rejected. One was to use all of librdkafka's defaults: it has no idempotence, only because of its
// age, and a buffer of a gigabyte. The other was to detect the dialect by the name of the file, which means little.
package clientconfig
