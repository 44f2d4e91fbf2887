"""The mirrors in fixtures/format-4-mirrors*.tar.xz. It describes stored bytes, so its values must not change.

The directory `source` has a standalone server. The mirrors `topics` and `tables` read it, and are paused, so that they do not
connect to the ports that it had. `local` reads the target's own table, and was running. Each has promoted nothing but `moved`.
"""

import concurrent.futures
import os
import signal

from cli import scan, strom
from format2 import change, rows
from format3 import FIRST_DAY_MS
from format3_tables import by_id, create, fill
from format4_kafka import KEEP
from group_clients import commit
from harness import poll
from ingest_fixtures import LIMIT_S, worker_pids
from kafka_clients import delete_records, result
from mirror_fixtures import Mirror
from mirrored_topics import dump
from open_transactions import Job
from registry_api import record

# The topic `orders` starts at this offset in partition 0, and has the gaps of a committed and an aborted transaction.
START = 2
# The targets have the records of WRITTEN too, but the checkpoints do not cover them.
CHECKPOINTED, WRITTEN, UNREAD = range(8), range(8, 12), range(12, 16)
# The first group's offsets are copies. The second has moved, with a commit of its own.
COPIED_GROUP, MOVED_GROUP = "readers", "readers-moved"

METADATA = {"properties": {"owner": "billing"}}
RULES = {"domainRules": [{"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "true"}]}
SUBJECT_SETTINGS = {"compatibility": "NONE", "normalize": True, "compatibilityGroup": "owner"}
# A client has imported this schema into the target, with an ID and a version of its choice.
IMPORTED = {"subject": "imported", "id": 5000, "version": 7, "schema": record("i")}


def produce(clients, topic, numbers):
    fields = [
        {"key": b"k%d" % n, "value": b"%d" % n, "timestamp": FIRST_DAY_MS + n, "headers": [("n", b"%d" % n)]} for n in numbers
    ]
    clients.produce(
        topic, [one | {"partition": n % 2} for n, one in zip(numbers, fields, strict=True)], {"compression.type": "lz4"}
    )


def records_of(clients, topic):
    """Returns all that a consumer sees of the records, in a form that JSON preserves."""
    return [repr((partition, record)) for partition, own in sorted(dump(clients, topic).items()) for record in own]


def create_tables(source, target):
    """Returns the source's running tables, its table `moved`, and the target's own."""
    tables = [
        create(source, "shop.events", 2, {}, partitioned=True),
        create(source, "shop.orders", 2, {}, keyed=True),
        create(source, "shop.moved", 1, {}, keyed=True),
        create(target, "own", 1, {}),
    ]
    for table in tables:
        fill(table)
    return tables


def change_tables(tables, numbers):
    for table in tables:
        if table.name != "shop.moved":
            change(table, f"round {numbers[0]}", insert=[30 + n for n in numbers], update=[0], delete=[numbers[1]])


def play_tables(*rounds):
    tables = create_tables(None, None)
    for numbers in rounds:
        change_tables(tables, numbers)
    return tables


def target_name(table):
    return "local.own" if table.name == "own" else table.name


def write_source(source):
    registry, kafka = source.registry, source.kafka
    registry.register("orders-value", record("a"), metadata=METADATA, ruleSet=RULES)
    registry.register("orders-value", record("a", "b"))
    registry.ok("DELETE", "/subjects/orders-value/versions/1")
    registry.ok("PUT", "/config/orders-value", SUBJECT_SETTINGS)
    registry.register("moved-value", record("m"))
    for topic in ("orders", "moved"):
        kafka.create(topic, 2, KEEP)
        produce(kafka, topic, CHECKPOINTED)
    result(delete_records(kafka, "orders", START))
    job = Job(kafka)
    job.begin("orders", b"committed").commit()
    job.begin("orders", b"aborted").abort()
    for group in (COPIED_GROUP, MOVED_GROUP):
        commit(kafka, group, "orders", {0: 3, 1: 1})
    strom(source, "database", "create", "shop")


def import_schema(registry):
    subject = IMPORTED["subject"]
    registry.ok("PUT", f"/mode/{subject}", {"mode": "IMPORT"})
    assert registry.register(**IMPORTED) == IMPORTED["id"]


def pause_without_checkpoint(mirror):
    """The worker is frozen, so the pause ends when it is killed."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        pausing = pool.submit(mirror.run, "pause")
        mirror.wait_for(lambda status: status["state"] == "paused")
        os.kill(mirror.worker, signal.SIGKILL)
        pausing.result()


def write(site, source):
    """Returns the facts. The worker of `local` stays frozen, so that it takes no checkpoint when the server stops."""
    write_source(source)
    tables = create_tables(source, site)
    import_schema(site.registry)
    topics, remote, local = (Mirror(site, name) for name in ("topics", "tables", "local"))
    workers = set()
    for mirror, start in (
        (
            topics,
            lambda: topics.of_topics(source.kafka, "orders|moved", "--groups", "readers.*", "--registry", source.registry.url),
        ),
        (remote, lambda: remote.of_tables(source, "shop.*")),
        (local, lambda: local.of_tables(None, "fluss.own", "--buckets", 2)),
    ):
        start().sync()
        [mirror.worker] = set(worker_pids(site.coordinator.process.pid)) - workers
        workers.add(mirror.worker)
    commit(site.kafka, MOVED_GROUP, "orders", {0: 4})
    facts = {"promoted": topics.promote("moved") | remote.promote("shop.moved")}
    produce(site.kafka, "moved", [20])
    produce(source.kafka, "moved", [21])
    tables[2].server = site
    tables[2].write(rows(tables[2], [50], "promoted"))
    topics.wait_for(lambda status: any(table["mirror"]["late"] for table in status["tables"]))
    for mirror in (topics, remote, local):
        mirror.sync()

    produce(source.kafka, "orders", WRITTEN)
    change_tables(tables, WRITTEN)
    facts["records"] = {"orders": records_of(source.kafka, "orders"), "moved": records_of(site.kafka, "moved")}
    poll(lambda: records_of(site.kafka, "orders") == facts["records"]["orders"], "records are missing", LIMIT_S, 0.2)
    poll(
        lambda: all(by_id(scan(site, target_name(one))) == by_id(one.rows()) for one in tables), "rows are missing", LIMIT_S, 0.2
    )
    facts["registry"] = site.registry.content()
    for pid in workers:
        os.kill(pid, signal.SIGSTOP)
    produce(source.kafka, "orders", UNREAD)
    commit(source.kafka, COPIED_GROUP, "orders", {1: 7})
    change_tables(tables, UNREAD)
    pause_without_checkpoint(topics)
    pause_without_checkpoint(remote)
    return facts
