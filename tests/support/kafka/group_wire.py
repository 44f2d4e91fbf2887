"""The requests of the consumer protocol and of offsets on a raw connection. Offsets are those of partition 0 by default."""

import collections
import struct

from kafka_transactions import FIND_COORDINATOR, TransactionWire, array, count, settled, text

OFFSET_COMMIT, OFFSET_FETCH, JOIN_GROUP, LEAVE_GROUP, DESCRIBE_GROUPS, LIST_GROUPS = 8, 9, 11, 13, 15, 16
TXN_OFFSET_COMMIT, DELETE_GROUPS, CONSUMER_HEARTBEAT, CONSUMER_DESCRIBE = 28, 42, 68, 69
ILLEGAL_GENERATION, INVALID_GROUP, UNKNOWN_MEMBER, TOPIC_DENIED, GROUP_DENIED = 22, 24, 25, 29, 30
NON_EMPTY, GROUP_NOT_FOUND, FENCED_INSTANCE, UNSTABLE = 68, 69, 82, 88
FENCED_EPOCH, UNRELEASED_INSTANCE, UNSUPPORTED_ASSIGNOR, STALE_EPOCH, INVALID_PATTERN = 110, 111, 112, 113, 128
NO_MEMBER = "", -1

# An assignment maps topic IDs to sorted partitions, and is None if the response has none.
Heartbeat = collections.namedtuple("Heartbeat", "error member epoch assignment")
Fetched = collections.namedtuple("Fetched", "error offset leader_epoch")


def numbers(values):
    return array([struct.pack(">i", value) for value in values])


def one_offset(topic, offset, partition, leader_epoch):
    return array([text(topic) + array([struct.pack(">iqi", partition, offset, leader_epoch) + text("") + b"\0"]) + b"\0"])


class GroupWire(TransactionWire):
    """Talks to a group's coordinator, and repeats requests that fail temporarily. A member is a pair of ID and epoch."""

    def await_coordinator(self, group):
        """Returns the coordinator's ID. Any server takes this request."""

        def attempt():
            reader = self.ask(FIND_COORDINATOR, 3, text(group) + b"\0")
            return reader.number("h"), reader.text(), reader.number("i")

        error, _, node = settled(attempt)
        assert error == 0
        return node

    def heartbeat_once(self, group, member, owned=None, version=1, **fields):
        """The fields are instance, timeout_ms, topics, pattern and assignor."""
        topics = fields.get("topics")
        body = text(group) + text(member[0]) + struct.pack(">i", member[1]) + text(fields.get("instance")) + text(None)
        body += struct.pack(">i", fields.get("timeout_ms", -1)) + (count(-1) if topics is None else array([*map(text, topics)]))
        body += (text(fields.get("pattern")) if version >= 1 else b"") + text(fields.get("assignor"))
        body += count(-1) if owned is None else array([topic + numbers(ids) + b"\0" for topic, ids in owned.items()])
        reader = self.ask(CONSUMER_HEARTBEAT, version, body)
        error, _, name, (epoch, _, presence) = reader.number("h"), reader.text(), reader.text(), reader.numbers("iib")
        if presence < 0:
            return Heartbeat(error, name, epoch, None)
        assigned = reader.structs(lambda: (reader.take(16), sorted(reader.array(lambda: reader.number("i")))))
        return Heartbeat(error, name, epoch, dict(assigned))

    def heartbeat(self, *arguments, **fields):
        return settled(lambda: self.heartbeat_once(*arguments, **fields))

    def join(self, group, name, **fields):
        return self.heartbeat(group, (name, 0), {}, **{"timeout_ms": 60_000} | fields)

    def commit(self, group, topic, offset, member=NO_MEMBER, partition=0, leader_epoch=-1, version=9):
        body = text(group) + struct.pack(">i", member[1]) + text(member[0]) + text(None)
        body += one_offset(topic, offset, partition, leader_epoch)
        return settled(lambda: self.ask(OFFSET_COMMIT, version, body).partition_errors()[topic, partition], int)

    def commit_pending(self, name, producer, group, topic, offset, member=NO_MEMBER, version=5):
        """Version 5 adds the group to the transaction."""
        body = text(name) + text(group) + struct.pack(">qhi", *producer, member[1]) + text(member[0]) + text(None)
        body += one_offset(topic, offset, 0, 7)
        return settled(lambda: self.ask(TXN_OFFSET_COMMIT, version, body).partition_errors()[topic, 0], int)

    def fetch_offset(self, group, topic, member=(None, -1), stable=False):
        """The error is that of the group, or else of the partition."""
        asked = text(group) + text(member[0]) + struct.pack(">i", member[1]) + array([text(topic) + numbers([0]) + b"\0"])

        def attempt():
            reader = self.ask(OFFSET_FETCH, 9, array([asked + b"\0"]) + bytes([stable]))
            assert (reader.varint(), reader.text()) == (2, group)
            topics = reader.structs(
                lambda: (reader.text(), reader.structs(lambda: (*reader.numbers("iqi"), reader.text(), reader.number("h"))))
            )
            if error := reader.number("h"):
                return Fetched(error, None, None)
            [(_, [(_, offset, leader_epoch, _, error)])] = topics
            return Fetched(error, offset, leader_epoch)

        return settled(attempt)

    def classic_state(self, group):
        """Returns the error code and the state that DescribeGroups reports."""
        reader = self.ask(DESCRIBE_GROUPS, 5, array([text(group)]) + b"\0")
        assert reader.varint() == 2
        error, _, state = reader.number("h"), reader.text(), reader.text()
        return error, state

    def consumer_state(self, group):
        """The same for ConsumerGroupDescribe."""
        reader = self.ask(CONSUMER_DESCRIBE, 1, array([text(group)]) + b"\0")
        assert reader.varint() == 2
        error, _, _, state = reader.number("h"), reader.text(), reader.text(), reader.text()
        return error, state

    def groups(self, states=(), types=()):
        """Returns the protocol type, state and type of each group."""
        reader = self.ask(LIST_GROUPS, 5, array([*map(text, states)]) + array([*map(text, types)]))
        assert reader.number("h") == 0
        return dict(reader.structs(lambda: (reader.text(), (reader.text(), reader.text(), reader.text()))))

    def delete(self, group):
        reader = self.ask(DELETE_GROUPS, 2, array([text(group)]))
        return dict(reader.structs(lambda: (reader.text(), reader.number("h"))))[group]

    def remove_instance(self, group, instance):
        """Returns the error code of the member."""
        reader = self.ask(LEAVE_GROUP, 5, text(group) + array([text("") + text(instance) + text(None) + b"\0"]))
        assert reader.number("h") == 0
        [(_, _, error)] = reader.structs(lambda: (reader.text(), reader.text(), reader.number("h")))
        return error

    def begin_classic_join(self, group):
        """Returns the error code of a first JoinGroup, which asks for a member ID."""
        protocols = array([text("range") + count(10) + struct.pack(">hii", 0, 0, -1) + b"\0"])
        body = text(group) + struct.pack(">ii", 10_000, 10_000) + text("") + text(None) + text("consumer") + protocols
        return self.ask(JOIN_GROUP, 7, body).number("h")
