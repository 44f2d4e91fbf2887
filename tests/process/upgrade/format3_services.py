"""The schemas, topic pipelines and group in fixtures/format-3-standalone.tar.xz and format-3-cluster.tar.xz.

It describes stored bytes, so its values must not change.
"""

import json
import struct
from typing import NamedTuple

from format3 import FIRST_DAY_MS

OPTIONS = {"strom.backup.dir": "/proc/self/cwd/backup"}
GROUP, COMMITTED = "readers", {0: 2, 1: 1}


class Version(NamedTuple):
    subject: str
    version: int
    kind: str
    text: str
    references: tuple = ()

    def body(self):
        references = [{"name": name, "subject": subject, "version": 1} for name, subject in self.references]
        return {"schemaType": self.kind, "schema": self.text, "references": references}


def compact(**members):
    return json.dumps(members, separators=(",", ":"), ensure_ascii=False)


def avro(name, *fields):
    return compact(type="record", name=name, namespace="shop", doc='A "größe"\t€', fields=fields)


def closed_object(**properties):
    return compact(type="object", properties=properties, additionalProperties=False)


N, PRICE = {"name": "n", "type": "int"}, {"name": "price", "type": "shop.Money"}
RATE = {"name": "rate", "type": "double", "default": 0.1}
OTHER_TYPES = [
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["OPEN", "DONE"], "default": "OPEN"}},
    {"name": "total", "type": {"type": "fixed", "name": "Total", "size": 8, "logicalType": "decimal", "precision": 9}},
    {"name": "tags", "type": {"type": "map", "values": {"type": "array", "items": "string"}}, "aliases": ["labels"]},
    {"name": "next", "type": ["null", "Draft"], "default": None},
]
PROTO = 'syntax = "proto3";\npackage shop;\n\n'
SALE_PROTO = PROTO + 'import "money.proto";\n\nmessage Sale {\n  int32 n = 1;\n  Money price = 2;\n}\n'
SALE_JSON = closed_object(n={"type": "integer"}, price={"$ref": "money.json"})

# The keys are the schema IDs.
SCHEMAS = {
    1: Version("money.avro", 1, "AVRO", avro("Money", {"name": "cents", "type": "long"})),
    2: Version("money.proto", 1, "PROTOBUF", PROTO + "message Money {\n  int64 cents = 1;\n}\n"),
    3: Version("money.json", 1, "JSON", closed_object(cents={"type": "integer", "maximum": 1000.5})),
    4: Version("avro-value", 1, "AVRO", avro("Sale", N, PRICE), [("shop.Money", "money.avro")]),
    5: Version("proto-value", 1, "PROTOBUF", SALE_PROTO, [("money.proto", "money.proto")]),
    6: Version("json-value", 1, "JSON", SALE_JSON, [("money.json", "money.json")]),
    7: Version("drafts", 1, "AVRO", avro("Draft", N)),
    8: Version("drafts", 2, "AVRO", avro("Draft", N, RATE, *OTHER_TYPES)),
    9: Version("erased", 1, "AVRO", avro("Erased", N)),
}
SOFT_DELETED, ERASED = 7, 9
COMPATIBILITY = {"/config": "FULL", "/config/drafts": "NONE"}
READ_ONLY = "money.json"

# The pipeline `sales` appends these topics, of two partitions each, to tables. `latest` upserts the topic `stock`.
SALES_TOPICS = ("avro", "proto", "json")
# The tables have the records of WRITTEN too, but the checkpoints do not cover them.
CHECKPOINTED, WRITTEN, UNREAD = range(6), range(6, 12), range(12, 18)


def produce(kafka, numbers):
    """Each call also adds one dead letter. Numbers must be below 32, so that each varint is one byte."""

    def send(topic, encode):
        kafka.produce(topic, [{"value": encode(n), "partition": n % 2, "timestamp": FIRST_DAY_MS + n} for n in numbers])

    send("avro", lambda n: struct.pack(">bi", 0, 4) + bytes([2 * n, 4 * n]))
    send("proto", lambda n: struct.pack(">bi", 0, 5) + bytes([0, 0x08, n, 0x12, 2, 0x08, 2 * n]))
    send("json", lambda n: struct.pack(">bi", 0, 6) + compact(n=n, price={"cents": 2 * n}).encode())
    kafka.produce("avro", [{"value": b"bad %d" % numbers[0], "partition": 0}])
    updates = [{"key": compact(id=n % 10), "value": compact(n=n)} for n in numbers]
    kafka.produce("stock", [*updates, {"key": compact(id=numbers[0] % 10), "value": None}])
