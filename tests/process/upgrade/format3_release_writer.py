"""Writes fixtures/format-3-NAME.tar.xz for each NAME in the arguments.

STROM_BIN must be a build of commit bb38b5ef, with its strom-lake beside it. RocksDB stores the host name, so run this in
`unshare --uts`, after `hostname localhost`:

"$(tools/python_env tools/requirements.txt)/bin/python" tests/process/upgrade/format3_release_writer.py NAME...
"""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import sys
import tempfile

import search_path  # noqa: F401

import format3_databases as databases
import format3_services as services
import format3_tables as tables
import mysql_servers
from cli import scan, strom
from format3 import click, released
from format3_sites import EtcdCluster, Standalone
from format3_writer import write_topics
from group_clients import commit
from harness import find, poll
from ingest_fixtures import LIMIT_S, Pipeline, worker_pids
from postgres import Postgres
from upgrade_archive import pack, refuse_to_overwrite

KEEP_ROWS = ["--set", "table.log.ttl=36500d"]
# Only `strom ingest sync` takes a checkpoint, and a frozen worker is not replaced.
ON_DEMAND = {"strom.ingest.checkpoint-interval": "1h", "strom.ingest.worker-timeout": "1h"}


def write_schemas(registry):
    for path, level in services.COMPATIBILITY.items():
        registry.ok("PUT", path, {"compatibility": level})
    for schema_id, version in services.SCHEMAS.items():
        assert registry.register(version.subject, **version.body()) == schema_id
    deleted = services.SCHEMAS[services.SOFT_DELETED]
    registry.ok("DELETE", f"/subjects/{deleted.subject}/versions/{deleted.version}")
    registry.erase(services.SCHEMAS[services.ERASED].subject)
    registry.ok("PUT", f"/mode/{services.READ_ONLY}", {"mode": "READONLY"})


def write_topic_pipelines(site):
    """Leaves the workers frozen, so that they take no checkpoint when the server stops."""
    for topic, partitions in (dict.fromkeys(services.SALES_TOPICS, 2) | {"stock": 1}).items():
        site.kafka.create(topic, partitions, {"retention.ms": "-1"})
    services.produce(site.kafka, services.CHECKPOINTED)
    Pipeline(site, "sales").create("--topics", "|".join(services.SALES_TOPICS), "--format", "registry", *KEEP_ROWS).sync()
    Pipeline(site, "latest").create("--topics", "stock", "--mode", "upsert", *KEEP_ROWS).sync()
    strom(site, "table", "alter", "sales.avro_dlq", *KEEP_ROWS)
    services.produce(site.kafka, services.WRITTEN)
    counts = {f"sales.{topic}": services.WRITTEN.stop for topic in services.SALES_TOPICS}
    counts |= {"sales.avro_dlq": 2, "latest.stock": 9}
    poll(lambda: all(len(scan(site, name)) == count for name, count in counts.items()), "rows are missing", LIMIT_S, 0.2)
    for pid in worker_pids(site.coordinator.process.pid):
        os.kill(pid, signal.SIGSTOP)
    services.produce(site.kafka, services.UNREAD)


def write_services(site):
    strom(site, "user", "create", "reader", stdin="reader-secret\n")
    strom(site, "cluster", "config", "--set", "strom.quota.read-rate=123mb")
    tables.play_replicated(site)
    write_schemas(site.registry)
    write_topic_pipelines(site)
    commit(site.kafka, services.GROUP, "json", services.COMMITTED)
    strom(site, "backup", "now")
    site.stop()


def write_standalone(directory):
    with Standalone(directory, services.OPTIONS | ON_DEMAND) as site:
        write_services(site.start())
    return [*site.archived, "backup"]


def write_cluster(directory):
    with EtcdCluster(directory, services.OPTIONS | ON_DEMAND) as site:
        site.start()
        poll(lambda: len(site.kafka.admin.list_topics(timeout=LIMIT_S).brokers) == 2, "a server is missing", LIMIT_S)
        write_services(site)
        site.save_keys()
    return [*site.archived, "backup"]


def mirror(pipeline, execute, url, password_file):
    shutil.copy(password_file, "password")
    execute(*databases.COPIED)
    source = ["--from", url, "--password-file", "/proc/self/cwd/password", "--exclude", "*.private"]
    pipeline.create(*source, "--buckets", 1, *KEEP_ROWS).sync()
    execute(*databases.STREAMED)
    pipeline.sync()
    pipeline.run("pause")
    execute(*databases.UNREAD)


def write_postgres_pipelines(site, postgres):
    """Returns the facts that the tests need about the source."""
    sources = {name: postgres.database(name) for name in (databases.STREAMING, databases.ADVANCED, databases.UNPUBLISHED)}
    for name, source in sources.items():
        mirror(Pipeline(site, name), source.execute, source.url, postgres.password_file)
    poll(lambda: not postgres.administer("SELECT 1 FROM pg_replication_slots WHERE active"), "a slot is active", LIMIT_S)
    slots = dict(postgres.administer("SELECT database, slot_name FROM pg_replication_slots"))
    advance = f"SELECT end_lsn::text FROM pg_replication_slot_advance('{slots[databases.ADVANCED]}', pg_current_wal_lsn())"
    [(advanced_to,)] = sources[databases.ADVANCED].administer(advance)
    sources[databases.UNPUBLISHED].execute(f"DROP PUBLICATION {slots[databases.UNPUBLISHED]}")
    for pipeline in (Pipeline(site, databases.ADVANCED), Pipeline(site, databases.UNPUBLISHED)):
        pipeline.run("resume")
        pipeline.failure("sync")
        pipeline.run("pause")
    [(system,)] = postgres.administer("SELECT system_identifier FROM pg_control_system()")
    return {"system": system, "slots": slots, "advanced_to": advanced_to}


def write_databases(directory):
    (directory / "mariadb").mkdir()
    with Standalone(directory) as site:
        with Postgres() as postgres:
            facts = write_postgres_pipelines(site.start(), postgres.start())
            (directory / databases.POSTGRES_FACTS).write_text(json.dumps(facts))
        with mysql_servers.SourceServer(directory / "mariadb", "mariadb") as source:
            pipeline = mysql_servers.Site(site, source.start(), databases.MARIADB)
            source.run("RESET MASTER")
            mirror(pipeline, pipeline.execute, source.arguments(pipeline.name)[1], source.password_file)
            source.run("FLUSH BINARY LOGS")
            shutil.copy(source.data / databases.BINLOG, directory)
        site.stop()
    return [*site.archived, databases.POSTGRES_FACTS, databases.BINLOG]


def write_diskless(directory):
    def produce(numbers):
        site.kafka.produce(tables.DISKLESS_TOPIC, map(click, numbers), {"enable.idempotence": True})

    def consolidate():
        poll(lambda: not find(directory, "remote/wal/*-*/0*"), "write-ahead objects are left", LIMIT_S)
        poll(lambda: all(find(directory, f"remote/kv/*/*/{n}/*/_METADATA") for n in range(2)), "no KV snapshots", LIMIT_S)
        site.stop()
        site.coordinator.with_options({"strom.wal.consolidation-interval": "1h", "kv.snapshot.interval": "0s"})
        site.start()

    with Standalone(directory, {"strom.wal.consolidation-interval": "1s", "kv.snapshot.interval": "1s"}) as site:
        site.start().kafka.create(tables.DISKLESS_TOPIC, config=tables.DISKLESS | {"retention.ms": "-1"})
        produce(tables.CONSOLIDATED_CLICKS)
        tables.play_diskless(site, consolidate)
        produce(tables.WAL_CLICKS)
        site.stop()
    return site.archived


def write_iceberg(directory):
    with Standalone(directory) as site:
        tables.play_iceberg(site.start())
        site.stop()
    return site.archived


WRITERS = {
    "topics": write_topics,
    "standalone": write_standalone,
    "cluster": write_cluster,
    "databases": write_databases,
    "diskless": write_diskless,
    "iceberg": write_iceberg,
}


def main(names):
    if not names or set(names) - WRITERS.keys() or socket.gethostname() != "localhost":
        sys.exit(f"{__doc__}\nValid names: {', '.join(WRITERS)}")
    for name in names:
        refuse_to_overwrite(released(name))
        with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
            pack(directory, released(name), names=WRITERS[name](pathlib.Path(directory)))


if __name__ == "__main__":
    main(sys.argv[1:])
