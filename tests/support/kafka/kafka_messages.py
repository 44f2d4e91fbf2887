"""Any request in any version, encoded and decoded from the message definitions in Kafka's own jar."""

import functools
import io
import json
import re
import struct
import zipfile

import kafka_broker
import kafka_wire

FORMATS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d", "uuid": "16s"}


@functools.cache
def definition(name):
    [jar] = kafka_broker.jars().glob("kafka-clients-*.jar")
    with zipfile.ZipFile(jar) as archive:
        return json.loads(re.sub(r"(?m)^\s*//.*$", "", archive.read(f"common/message/{name}.json").decode()))


def covers(versions, version):
    if versions == "none":
        return False
    first, _, last = versions.rstrip("+").partition("-")
    return int(first) <= version and (versions.endswith("+") or version <= int(last or first))


def unsigned_varint(value):
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + unsigned_varint(value >> 7)


class Message:
    """A struct is a dictionary. A field that it lacks is written as null if it may be, and else as its default."""

    def __init__(self, name, version):
        self.definition, self.version = definition(name), version
        self.flexible = covers(self.definition["flexibleVersions"], version)

    def fields(self, parent):
        common = {one["name"]: one for one in self.definition.get("commonStructs", [])}
        fields = parent["fields"] if "fields" in parent else common[parent["type"].removeprefix("[]")]["fields"]
        return [field for field in fields if covers(field["versions"], self.version) and "tag" not in field]

    def write_length(self, length, kind):
        return unsigned_varint(length + 1) if self.flexible else struct.pack(">h" if kind == "string" else ">i", length)

    def write(self, field, kind, value):
        if kind in FORMATS:
            default = bytes(16) if kind == "uuid" else json.loads(str(field.get("default", 0)).lower())
            return struct.pack(">" + FORMATS[kind], default if value is None else value)
        if value is None and covers(field.get("nullableVersions", "none"), self.version):
            return self.write_length(-1, kind)
        if kind in ("string", "bytes"):
            data = value.encode() if isinstance(value, str) else value or b""
            return self.write_length(len(data), kind) + data
        if kind.startswith("[]"):
            return self.write_length(len(value or []), kind) + b"".join(self.write(field, kind[2:], one) for one in value or [])
        written = b"".join(self.write(one, one["type"], value.get(one["name"])) for one in self.fields(field))
        return written + b"\0" * self.flexible

    def read_varint(self, source):
        [byte] = source.read(1)
        return byte if byte < 128 else byte - 128 + (self.read_varint(source) << 7)

    def read(self, field, kind, source):
        if kind in FORMATS:
            return struct.unpack(">" + FORMATS[kind], source.read(struct.calcsize(FORMATS[kind])))[0]
        if kind not in ("string", "bytes") and not kind.startswith("[]"):
            is_optional = kind == field["type"] and covers(field.get("nullableVersions", "none"), self.version)
            if is_optional and self.read({}, "int8", source) < 0:
                return None
            value = {one["name"]: self.read(one, one["type"], source) for one in self.fields(field)}
            for _ in range(self.read_varint(source) if self.flexible else 0):
                self.read_varint(source)
                source.read(self.read_varint(source))
            return value
        prefix = "int16" if kind == "string" else "int32"
        length = self.read_varint(source) - 1 if self.flexible else self.read({}, prefix, source)
        if length < 0:
            assert covers(field.get("nullableVersions", "none"), self.version), f"{field['name']} is null"
            return None
        if kind.startswith("[]"):
            return [self.read(field, kind[2:], source) for _ in range(length)]
        return source.read(length).decode() if kind == "string" else source.read(length)


class Requests(kafka_wire.Connection):
    """`login` is a user and a password for PLAIN."""

    def __init__(self, address, login=None):
        super().__init__(address)
        if login:
            assert self.ask("SaslHandshake", 1, Mechanism="PLAIN")["ErrorCode"] == 0
            assert self.ask("SaslAuthenticate", 1, AuthBytes="\0".join(["", *login]))["ErrorCode"] == 0

    def ask(self, name, version, **fields):
        """Returns the response, which must have no bytes left over."""
        request, response = Message(f"{name}Request", version), Message(f"{name}Response", version)
        body = b"\0" * request.flexible + request.write(request.definition, "struct", fields)
        source = io.BytesIO(self.call(request.definition["apiKey"], version, body))
        if response.flexible and name != "ApiVersions":
            assert source.read(1) == b"\0"
        decoded = response.read(response.definition, "struct", source)
        assert source.read() == b""
        return decoded

    def versions(self, name):
        """Returns the versions that the broker advertises and serves."""
        key = definition(f"{name}Request")["apiKey"]
        [entry] = [one for one in self.ask("ApiVersions", 0)["ApiKeys"] if one["ApiKey"] == key]
        return range(entry["MinVersion"], entry["MaxVersion"] + 1)
