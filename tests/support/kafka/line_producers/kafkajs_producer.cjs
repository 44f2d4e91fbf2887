// kafkajs_producer.cjs ADDRESS TOPIC: sends the words of each input line with one idempotent producer, and prints `ok`.
const readline = require("node:readline");
const { Kafka, logLevel } = require("kafkajs");

async function main(address, topic) {
  const producer = new Kafka({ brokers: address.split(","), logLevel: logLevel.NOTHING }).producer({ idempotent: true });
  await producer.connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    for (const value of line.split(" ")) await producer.send({ topic, messages: [{ value }] });
    console.log("ok");
  }
  await producer.disconnect();
}

main(...process.argv.slice(2));
