"""The scenarios of kafka_programs.py with librdkafka. Its producer has several batches in flight."""

import os
import sys

import confluent_kafka

address, topic, *scenario = sys.argv[1:]
COMMON = {"bootstrap.servers": address, "broker.address.family": "v4"}


def write():
    producer = confluent_kafka.Producer(COMMON | {"enable.idempotence": True, "batch.num.messages": 1})
    errors = []
    for line in sys.stdin:
        for word in line.split():
            producer.produce(topic, word, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        print(errors if any(errors) else "ok", flush=True)


def take(group, count):
    settings = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = confluent_kafka.Consumer(COMMON | settings | {"group.protocol": os.environ.get("GROUP_PROTOCOL", "classic")})
    consumer.subscribe([topic])
    records = consumer.consume(int(count))
    return consumer, records, [confluent_kafka.TopicPartition(topic, 0, records[-1].offset() + 1)]


def read(group, count):
    consumer, records, offsets = take(group, count)
    for record in records:
        print(record.value().decode())
    consumer.commit(offsets=offsets, asynchronous=False)
    consumer.close()


def copy(group, count, target):
    producer = confluent_kafka.Producer(COMMON | {"transactional.id": group})
    producer.init_transactions()
    consumer, records, offsets = take(group, count)
    for prefix, end in ((b"aborted-", producer.abort_transaction), (b"", producer.commit_transaction)):
        producer.begin_transaction()
        for record in records:
            producer.produce(target, prefix + record.value())
        producer.flush()
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        end()
    consumer.close()


{"write": write, "read": read, "copy": copy}[scenario[0] if scenario else "write"](*scenario[1:])
