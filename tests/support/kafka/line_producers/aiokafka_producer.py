"""aiokafka_producer.py ADDRESS TOPIC: sends the words of each input line with one idempotent producer, and prints `ok`."""

import asyncio
import sys

import aiokafka


async def main(address, topic):
    async with aiokafka.AIOKafkaProducer(bootstrap_servers=address, enable_idempotence=True) as producer:
        while line := await asyncio.to_thread(sys.stdin.readline):
            for word in line.split():
                await producer.send_and_wait(topic, word.encode())
            print("ok", flush=True)


asyncio.run(main(*sys.argv[1:]))
