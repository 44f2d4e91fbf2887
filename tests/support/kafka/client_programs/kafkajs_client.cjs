// The scenarios of kafka_programs.py with KafkaJS.
const readline = require("node:readline");
const { Kafka, logLevel } = require("kafkajs");

const [address, topic, scenario = "write", ...rest] = process.argv.slice(2);
const kafka = new Kafka({ brokers: address.split(","), logLevel: logLevel.NOTHING });

async function write() {
  const producer = kafka.producer({ idempotent: true });
  await producer.connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    for (const value of line.split(" ")) await producer.send({ topic, messages: [{ value }] });
    console.log("ok");
  }
  await producer.disconnect();
}

async function take(groupId, count) {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  const records = [];
  await new Promise((resolve, reject) => {
    const eachMessage = async ({ message }) => records.length < count && records.push(message) === count && resolve();
    consumer.run({ autoCommit: false, eachMessage }).catch(reject);
  });
  return { consumer, records, offset: String(Number(records.at(-1).offset) + 1) };
}

async function read(group, count) {
  const { consumer, records, offset } = await take(group, Number(count));
  for (const record of records) console.log(record.value.toString());
  await consumer.commitOffsets([{ topic, partition: 0, offset }]);
  await consumer.disconnect();
}

async function copy(group, count, target) {
  const producer = kafka.producer({ transactionalId: group, idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  const { consumer, records, offset } = await take(group, Number(count));
  for (const prefix of ["aborted-", ""]) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: target, messages: records.map((record) => ({ value: prefix + record.value })) });
    await transaction.sendOffsets({ consumerGroupId: group, topics: [{ topic, partitions: [{ partition: 0, offset }] }] });
    await (prefix ? transaction.abort() : transaction.commit());
  }
  await consumer.disconnect();
  await producer.disconnect();
}

({ write, read, copy })[scenario](...rest);
