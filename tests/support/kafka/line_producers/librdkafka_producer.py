"""librdkafka_producer.py ADDRESS TOPIC: like aiokafka_producer.py, with several batches in flight."""

import sys

import confluent_kafka

address, topic = sys.argv[1:]
settings = {"enable.idempotence": True, "batch.num.messages": 1, "broker.address.family": "v4"}
producer = confluent_kafka.Producer({"bootstrap.servers": address, **settings})
errors = []
for line in sys.stdin:
    for word in line.split():
        producer.produce(topic, word, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    print(errors if any(errors) else "ok", flush=True)
