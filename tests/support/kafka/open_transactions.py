"""A transactional producer of librdkafka, and what `strom transaction` says about it."""

import json

from cli import scan, strom
from kafka_clients import LIMIT_S


class Job:
    """Its transactions last until a test ends them."""

    def __init__(self, clients, name="job"):
        self.producer = clients.producer({"transactional.id": name, "transaction.timeout.ms": 600_000, "log_level": 0})
        self.producer.init_transactions(LIMIT_S)

    def begin(self, topic, *values, partition=0):
        self.producer.begin_transaction()
        return self.add(topic, *values, partition=partition)

    def add(self, topic, *values, partition=0):
        """Returns when the values are in the log."""
        errors = []
        for value in values:
            self.producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
        self.producer.flush(LIMIT_S)
        assert errors == [None] * len(values)
        return self

    def commit(self):
        self.producer.commit_transaction(LIMIT_S)

    def abort(self):
        self.producer.abort_transaction(LIMIT_S)


def open_transactions(target, *arguments):
    return json.loads(strom(target, "transaction", "list", "--output", "json", *arguments))["transactions"]


def committed_values(clients, topic):
    """Returns the values of a topic with one partition, on which Kafka and Fluss clients must agree."""
    values = clients.values(topic)
    assert [bytes.fromhex(row["value"]) for row in scan(clients.server, f"kafka.{topic}")] == values
    return values
