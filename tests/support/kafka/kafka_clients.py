"""Kafka clients for one bootstrap address: confluent-kafka in this process, and Kafka's tools as child processes."""

import contextlib
import uuid

import confluent_kafka as ck
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, OffsetSpec

import kafka_broker
from harness import poll

LIMIT_S = 60


def result(futures):
    """Returns the result of an admin call about one resource."""
    [future] = futures.values()
    return future.result(LIMIT_S)


def error_of(call):
    """Returns the KafkaError of a call that must fail."""
    try:
        call()
    except ck.KafkaException as error:
        return error.args[0]
    raise AssertionError("the call succeeded")


def refusal(futures):
    """Returns the name of the error of an admin call about one resource, such as INVALID_CONFIG."""
    return error_of(lambda: result(futures)).name()


def alter(clients, topic, changes, operation=AlterConfigOpType.SET, **options):
    entries = [ConfigEntry(name, value, incremental_operation=operation) for name, value in changes.items()]
    return clients.admin.incremental_alter_configs([ConfigResource("topic", topic, incremental_configs=entries)], **options)


def delete_records(clients, topic, offset, partition=0):
    return clients.admin.delete_records([ck.TopicPartition(topic, partition, offset)])


class Clients:
    """`server` is the Strom server behind the address, if any. `settings` apply to every librdkafka client."""

    def __init__(self, address, server=None, settings=None):
        self.address, self.server = address, server
        self.settings = {"bootstrap.servers": address, "broker.address.family": "v4", "log_level": 3, **(settings or {})}
        self.admin = AdminClient(self.settings)

    def reconnect(self):
        """Replaces the admin client, after one of several brokers has ended.

        librdkafka may give a metadata request to a broker that it still takes for connected, and never moves it to another.
        """
        self.admin = AdminClient(self.settings)

    def producer(self, settings=None):
        return ck.Producer(self.settings | {"message.timeout.ms": 1000 * LIMIT_S} | (settings or {}))

    def consumer(self, group=None, settings=None):
        """Returns a context manager, which closes the consumer."""
        own = {"group.id": group or f"group-{uuid.uuid4()}", "auto.offset.reset": "earliest", "enable.auto.commit": False}
        return contextlib.closing(ck.Consumer(self.settings | own | {"fetch.wait.max.ms": 20} | (settings or {})))

    def create(self, topic, partitions=1, config=None, replicas=-1):
        """Returns when each partition has a leader that responds."""
        result(self.admin.create_topics([NewTopic(topic, partitions, replicas, config=config or {})]))
        self.await_partitions(topic, partitions)

    def await_brokers(self, count=None):
        """A server closes connections until it has the cluster's metadata. Without a count, any response suffices."""

        def are_known():
            with contextlib.suppress(ck.KafkaException):
                return count in (len(self.admin.list_topics(timeout=LIMIT_S).brokers), None)

        poll(are_known, "a broker is missing", LIMIT_S, 0.05)

    def await_partitions(self, topic, count):
        def is_served():
            with contextlib.suppress(ck.KafkaException):
                return len(self.partitions(topic)) == count and all(self.offsets(topic, index) for index in range(count))

        poll(is_served, f"{topic} does not have {count} partitions with leaders", LIMIT_S, 0.05)

    def partitions(self, topic):
        """Does not create the topic."""
        found = self.admin.list_topics(timeout=LIMIT_S).topics.get(topic)
        return found.partitions if found else {}

    def offsets(self, topic, partition=0):
        """Returns the earliest and the latest offset."""
        where = ck.TopicPartition(topic, partition)
        ends = OffsetSpec.earliest(), OffsetSpec.latest()
        return tuple(result(self.admin.list_offsets({where: end})).offset for end in ends)

    def configs(self, name, kind="topic"):
        """Returns the ConfigEntry of each setting."""
        return result(self.admin.describe_configs([ConfigResource(kind, name)]))

    def send(self, topic, records, settings=None):
        """A record is a value, or the keyword arguments of Producer.produce(). Returns each one's offset or KafkaError."""
        producer, outcomes = self.producer(settings), []
        for record in records:
            fields = record if isinstance(record, dict) else {"value": record}
            producer.produce(topic, **fields, on_delivery=lambda error, message: outcomes.append(error or message.offset()))
        assert producer.flush(2 * LIMIT_S) == 0
        return outcomes

    def produce(self, topic, records, settings=None):
        """Like send(), but every record must be acknowledged."""
        outcomes = self.send(topic, records, settings)
        assert all(isinstance(outcome, int) for outcome in outcomes), outcomes
        return outcomes

    def consume(self, topic, partition=0, offset=ck.OFFSET_BEGINNING, settings=None):
        """Returns the messages from the offset to the end of the partition. Raises KafkaException."""
        messages = []
        with self.consumer(settings={"enable.partition.eof": True, "auto.offset.reset": "error"} | (settings or {})) as consumer:
            consumer.assign([ck.TopicPartition(topic, partition, offset)])
            while True:
                message = consumer.poll(LIMIT_S)
                assert message is not None, f"{topic} has no end after {len(messages)} messages"
                if message.error() is None:
                    messages.append(message)
                elif message.error().code() == ck.KafkaError._PARTITION_EOF:
                    return messages
                else:
                    raise ck.KafkaException(message.error())

    def values(self, topic, partition=0):
        return [message.value() for message in self.consume(topic, partition)]

    def tool(self, name, *arguments, stdin=""):
        """Returns the output of one of Kafka's tools, which use kafka-clients for Java."""
        return kafka_broker.output_of(kafka_broker.tool_command(self.address, name, *arguments), stdin)
