"""Two clients of clients_test.go. The first argument chooses librdkafka or kafka-python."""
import os
import sys
import threading

client, address, topics, codecs = sys.argv[1], sys.argv[2], sys.argv[3].split(","), sys.argv[4].split(",")


def fail(error):
    print(repr(error), file=sys.stderr, flush=True)
    os._exit(1)


def librdkafka(codec):
    import confluent_kafka

    producer = confluent_kafka.Producer({
        "bootstrap.servers": address, "enable.idempotence": True, "compression.type": codec, "message.timeout.ms": 0,
        "reconnect.backoff.max.ms": 100, "retry.backoff.max.ms": 100, "log_level": 2,
    })

    def delivered(error, message):
        if error or message.offset() is not None:
            fail(error or f"an offset: {message.offset()}")

    def send(topic, key, value):
        producer.produce(topic, key=key, value=value, on_delivery=delivered)
        producer.poll(0)

    return send, producer.flush


def kafka_python(codec):
    import kafka

    producer = kafka.KafkaProducer(
        bootstrap_servers=address, compression_type=None if codec == "none" else codec, enable_idempotence=True,
        delivery_timeout_ms=3_600_000, max_block_ms=3_600_000, reconnect_backoff_max_ms=100)
    return lambda topic, key, value: producer.send(topic, key=key, value=value).add_errback(fail), producer.flush


producers = {codec: {"librdkafka": librdkafka, "kafka-python": kafka_python}[client](codec) for codec in codecs}
stopped = threading.Event()
threading.Thread(target=lambda: (sys.stdin.read(), stopped.set()), daemon=True).start()
n = 0
while not stopped.wait(0.02):
    for codec, (send, _) in producers.items():
        stream = f"{client}/{codec}"
        send(topics[n % len(topics)], f"{stream} {n % 24}".encode(), f"{stream} {n} {'x' * 200}".encode())
    n += 1
for _, flush in producers.values():
    flush()
print(n, flush=True)
os._exit(0)
