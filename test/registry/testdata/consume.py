"""Reads topics to their end with Confluent's consumer and deserializers. For each record it prints the topic, the key, the id of the
value's schema and the value, as a line of JSON. A topic's name ends with its kind of schema.

usage: consume.py <brokers> <registry> <topic>...
"""
import base64
import json
import sys

from confluent_kafka import Consumer, KafkaError, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory


def value_reader(client, topic):
    if topic.endswith("avro"):
        return AvroDeserializer(client)
    if topic.endswith("json"):
        return JSONDeserializer(None, schema_registry_client=client)

    pool = descriptor_pool.DescriptorPool()
    latest = client.get_latest_version(topic + "-value").schema.schema_str
    pool.Add(descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(latest)))
    read = ProtobufDeserializer(message_factory.GetMessageClass(pool.FindMessageTypeByName("Event")), {"use.deprecated.format": False}, client)
    return lambda data, context: json_format.MessageToDict(read(data, context))


def records(brokers, topic):
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": "test", "enable.auto.commit": False, "enable.partition.eof": True})
    unfinished = set(consumer.list_topics(topic).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, partition, 0) for partition in unfinished])
    while unfinished:
        for record in consumer.consume(1000, 0.2):
            if not record.error():
                yield record
            elif record.error().code() == KafkaError._PARTITION_EOF:
                unfinished.discard(record.partition())
            else:
                raise RuntimeError(record.error())
    consumer.close()


def main():
    brokers, registry, *topics = sys.argv[1:]
    client = SchemaRegistryClient({"url": registry})
    for topic in topics:
        read_key, read_value = AvroDeserializer(client), value_reader(client, topic)
        keys = {}
        for record in records(brokers, topic):
            if record.key() not in keys:
                keys[record.key()] = read_key(record.key(), SerializationContext(topic, MessageField.KEY))
            value = read_value(record.value(), SerializationContext(topic, MessageField.VALUE))
            print(json.dumps({"topic": topic, "key": keys[record.key()], "id": int.from_bytes(record.value()[1:5], "big"), "value": value}))


main()
