"""The scenarios of kafka_programs.py with aiokafka."""

import asyncio
import sys

import aiokafka

address, topic, *scenario = sys.argv[1:]


async def write():
    async with aiokafka.AIOKafkaProducer(bootstrap_servers=address, enable_idempotence=True) as producer:
        while line := await asyncio.to_thread(sys.stdin.readline):
            for word in line.split():
                await producer.send_and_wait(topic, word.encode())
            print("ok", flush=True)


def member(group):
    settings = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "isolation_level": "read_committed"}
    return aiokafka.AIOKafkaConsumer(topic, bootstrap_servers=address, group_id=group, **settings)


async def take(consumer, count):
    records = [await consumer.getone() for _ in range(int(count))]
    return records, {aiokafka.TopicPartition(topic, 0): records[-1].offset + 1}


async def read(group, count):
    async with member(group) as consumer:
        records, offsets = await take(consumer, count)
        for record in records:
            print(record.value.decode())
        await consumer.commit(offsets)


async def copy(group, count, target):
    producer = aiokafka.AIOKafkaProducer(bootstrap_servers=address, transactional_id=group)
    async with producer, member(group) as consumer:
        records, offsets = await take(consumer, count)
        for prefix, end in ((b"aborted-", producer.abort_transaction), (b"", producer.commit_transaction)):
            await producer.begin_transaction()
            for record in records:
                await producer.send_and_wait(target, prefix + record.value)
            await producer.send_offsets_to_transaction(offsets, group)
            await end()


asyncio.run({"write": write, "read": read, "copy": copy}[scenario[0] if scenario else "write"](*scenario[1:]))
