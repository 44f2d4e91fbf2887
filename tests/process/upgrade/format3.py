"""The contents of fixtures/format-3.tar.xz and format-3-topics.tar.xz: Kafka topics and consumer groups.

It describes stored bytes, so its values must not change.
"""

from upgrade_archive import FIXTURES, REMOTE

FIXTURE = FIXTURES / "format-3.tar.xz"
# Nothing expires within a century, so the tests do not depend on the day on which they run.
CENTURY_MS = 36_500 * 86_400_000
FIRST_DAY_MS = 1_735_689_600_000  # 2025-01-01

ADMIN = {"STROM_USER": "admin", "STROM_PASSWORD": "admin-secret"}
# Kafka clients are anonymous, so only the stored ACLs let them in.
OPTIONS = {
    "remote.data.dir": REMOTE,
    "log.segment.file-size": "4kb",
    "remote.log.task-interval-duration": "50ms",
    "log.retention.check-interval": "200ms",
    "server.writer-id.expiration-time": f"{CENTURY_MS}ms",
    "strom.group.offset-retention": f"{CENTURY_MS}ms",
    "strom.group.buckets": 2,
    "security.protocol.map": "FLUSS:SASL",
    "security.sasl.plain.credentials": "admin:admin-secret",
    "authorizer.enabled": "true",
    "super.users": "User:admin",
}

# Partition 0 has remote segments, and starts inside a batch. Partition 1 was added later, and has one record.
CLICKS, CLICKS_TABLE, CLICKS_START = "shop.clicks", "shop_clicks", 4
CLICKS_SETTINGS = {"retention.ms": "-1", "max.message.bytes": "100000", "message.timestamp.type": "CreateTime"}
CODECS = ["none", "gzip", "snappy", "lz4", "zstd", "none"]
RECORDS_PER_CODEC = 6
CLICKS_END = len(CODECS) * RECORDS_PER_CODEC

# Its records are only in the compacted base, and its table's name has a hash.
LATEST, LATEST_TABLE = "__latest", "latest_*"
LATEST_SETTINGS = {
    "cleanup.policy": "compact",
    "min.cleanable.dirty.ratio": "0",
    "max.compaction.lag.ms": "100",
    "delete.retention.ms": str(CENTURY_MS),
}
UPDATES = [*({"key": f"k{key}", "value": f"v{n}"} for n in range(3) for key in range(3)), {"key": "k1", "value": None}]
SURVIVORS = [(6, b"k0", b"v2"), (8, b"k2", b"v2"), (9, b"k1", None)]

# Its only record is the first of an idempotent producer, and has that producer's ID as its value.
ONCE = "once"

# READERS never had a member. MEMBERS has a static one, which did not leave.
READERS, MEMBERS = "shop/readers", "members"
COMMITTED = {READERS: {0: 7, 1: 1}, MEMBERS: {0: 20}}


def released(name):
    """Returns the path of an archive that format3_release_writer.py wrote."""
    return FIXTURES / f"format-3-{name}.tar.xz"


def click(number):
    """Returns the keyword arguments of Producer.produce()."""
    headers = [("number", b"%d" % number)]
    return {"key": b"k%d" % number, "value": b"%04d" % number * 250, "timestamp": FIRST_DAY_MS + number, "headers": headers}


def consume(clients, topic, partition=0):
    return clients.consume(topic, partition, settings={"group.id": READERS})


def clicks(clients, partition, topic=CLICKS):
    return [
        {"key": message.key(), "value": message.value(), "timestamp": message.timestamp()[1], "headers": message.headers()}
        for message in consume(clients, topic, partition)
    ]


def survivors(clients):
    return [(message.offset(), message.key(), message.value()) for message in consume(clients, LATEST)]
