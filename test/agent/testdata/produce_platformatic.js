// A client of clients_test.go.
const { Producer, stringSerializers } = require('@platformatic/kafka');
const { setTimeout: sleep } = require('node:timers/promises');

const [address, topics, codecs] = [process.argv[2], process.argv[3].split(','), process.argv[4].split(',')];
let stopped = false;
process.stdin.on('end', () => { stopped = true; }).resume();

async function main() {
  const producer = new Producer({
    clientId: 'platformatic', bootstrapBrokers: [address], serializers: stringSerializers, idempotent: true, retryDelay: 50,
  });
  let n = 0;
  for (; !stopped; n++) {
    for (const codec of codecs) {
      const stream = `platformatic/${codec}`;
      await producer.send({
        compression: codec,
        messages: [{ topic: topics[n % topics.length], key: `${stream} ${n % 24}`, value: `${stream} ${n} ${'x'.repeat(200)}` }],
      });
    }
    await sleep(5);
  }
  console.log(n);
  await producer.close();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
