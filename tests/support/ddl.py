"""DDL requests with arbitrary contents, including those that the command line would not send."""

import json

import pytest

import wire

DROP_DATABASE, GET_DATABASE_INFO, ALTER_DATABASE = 1002, 1035, 1060
REGISTER_PRODUCER_OFFSETS, GET_PRODUCER_OFFSETS, ACQUIRE_LEASE, RELEASE_LEASE, DROP_LEASE = 1053, 1054, 1056, 1057, 1058
COLUMNS = {"k": {"type": "INTEGER"}, "v": {"type": "STRING"}}


def string(field, value):
    """A string field, from text or from bytes that need not be UTF-8."""
    return wire.blob(field, value if isinstance(value, bytes) else value.encode())


def create_database(client, name, **descriptor):
    document = json.dumps({"version": 1, "custom_properties": {}, **descriptor})
    client.call(wire.CREATE_DATABASE, string(1, name) + wire.number(2, False) + string(3, document))


def drop_database(client, name):
    client.call(DROP_DATABASE, string(1, name) + wire.number(2, False) + wire.number(3, True))


def create_table_body(table, columns=None, schema=None, **descriptor):
    listed = [{"name": name, "data_type": kind, "id": i} for i, (name, kind) in enumerate((columns or COLUMNS).items())]
    document = {"version": 1, "schema": {"version": 1, "columns": listed, **(schema or {})}, "partition_key": [],
                "bucket_key": [], "bucket_count": 1, "properties": {}, "custom_properties": {}, **descriptor}
    return wire.blob(1, wire.path(table)) + string(2, json.dumps(document)) + wire.number(3, False)


def create_table(client, table, **arguments):
    client.call(wire.CREATE_TABLE, create_table_body(table, **arguments))


def changes(options):
    """A value of None deletes the option."""
    return b"".join(wire.blob(3, string(1, key) + (wire.number(3, 1) if value is None else string(2, value) + wire.number(3, 0)))
                    for key, value in options.items())


def alter_table(client, table, options):
    client.call(wire.ALTER_TABLE, wire.blob(1, wire.path(table)) + wire.number(2, False) + changes(options))


def alter_database(client, name, options):
    client.call(ALTER_DATABASE, string(1, name) + wire.number(2, False) + changes(options))


def add_column(client, table, name, kind):
    column = string(1, name) + string(2, json.dumps(kind)) + wire.number(4, 0)
    client.call(wire.ALTER_TABLE, wire.blob(1, wire.path(table)) + wire.number(2, False) + wire.blob(4, column))


def descriptor_of(client, table):
    return json.loads(wire.one(client.call(wire.GET_TABLE_INFO, wire.blob(1, wire.path(table))), 3))


def create_partition_body(table, values):
    spec = b"".join(wire.blob(1, string(1, key) + string(2, value)) for key, value in values.items())
    return wire.blob(1, wire.path(table)) + wire.blob(2, spec) + wire.number(3, False)


def create_partition(client, table, values):
    client.call(wire.CREATE_PARTITION, create_partition_body(table, values))


def acquire_lease(client, lease):
    client.call(ACQUIRE_LEASE, string(1, lease) + wire.number(2, 3_600_000))


def register_producer(client, producer, table_ids):
    offset = wire.blob(2, wire.number(2, 0) + wire.number(4, 7))
    tables = b"".join(wire.blob(2, wire.number(1, table_id) + offset) for table_id in table_ids)
    client.call(REGISTER_PRODUCER_OFFSETS, string(1, producer) + tables)


def nested_array(depth):
    kind = {"type": "INTEGER"}
    for _ in range(depth):
        kind = {"type": "ARRAY", "element_type": kind}
    return kind


def pipeline(client, key, bodies):
    """Sends requests 200 at a time; all must succeed."""
    for start in range(0, len(bodies), 200):
        sent = [client.send(key, body) for body in bodies[start:start + 200]]
        for _ in sent:
            wire.answer(client.receive())


def rejected(code, text, call, *arguments, **options):
    """Asserts that the call fails with the error code and a message that contains the text."""
    with pytest.raises(wire.ServerError) as raised:
        call(*arguments, **options)
    assert (raised.value.code, text in raised.value.message) == (code, True), raised.value.message[:500]
