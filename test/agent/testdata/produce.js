// A client of clients_test.go.
const { Kafka, CompressionTypes, Partitioners, logLevel } = require('kafkajs');
const { setTimeout: sleep } = require('node:timers/promises');

const [address, topics, codecs] = [process.argv[2], process.argv[3].split(','), process.argv[4].split(',')];
let stopped = false;
process.stdin.on('end', () => { stopped = true; }).resume();

async function main() {
  const retry = { retries: Number.MAX_SAFE_INTEGER, initialRetryTime: 20, maxRetryTime: 100 };
  const kafka = new Kafka({ brokers: [address], retry, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, createPartitioner: Partitioners.DefaultPartitioner, retry });
  await producer.connect();
  let n = 0;
  for (; !stopped; n++) {
    for (const codec of codecs) {
      const stream = `kafkajs/${codec}`;
      await producer.send({
        topic: topics[n % topics.length], compression: codec === 'gzip' ? CompressionTypes.GZIP : CompressionTypes.None,
        messages: [{ key: `${stream} ${n % 24}`, value: `${stream} ${n} ${'x'.repeat(200)}` }],
      });
    }
    await sleep(5);
  }
  console.log(n);
  await producer.disconnect();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
