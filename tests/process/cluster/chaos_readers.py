"""Every way to read the tables of the chaos test. Each returns sorted tuples of the writer's columns."""

import json
import shutil

from chaos_load import KEYS
from iceberg_readers import Reader as IcebergReader
from lake import table_location
from minio_server import ROOT_KEYS
from paimon_readers import Reader as PaimonReader


def open_lake_reader(lake_format):
    return IcebergReader("pyiceberg") if lake_format == "iceberg" else PaimonReader("pypaimon")


def tuples(writer, rows):
    return sorted(tuple(row[column] for column in writer.columns) for row in rows)


def scan(cluster, writer):
    return tuples(writer, cluster.admin.rows("scan", writer.table, *cluster.s3_flags()))


def sql(cluster, writer):
    done = cluster.admin.run("sql", f"SELECT {writer.selection} FROM {writer.table}", "--output", "json", *cluster.s3_flags())
    assert (done.returncode, done.stderr) == (0, ""), done.stderr
    return tuples(writer, map(json.loads, done.stdout.splitlines()))


def consume(cluster, writer):
    """Also checks that each partition has the order of its producer."""
    clients = cluster.kafka("writer")
    partitions = [clients.values(writer.table, partition) for partition in clients.partitions(writer.table)]
    assert all(values == sorted(values) for values in partitions)
    return sorted((value.hex(),) for values in partitions for value in values)


def lookup(cluster, writer):
    """A missing key makes the command fail, after it has printed the others."""
    done = cluster.admin.run("lookup", writer.table, *range(KEYS), "--output", "json")
    return tuples(writer, map(json.loads, done.stdout.splitlines()))


def lake(cluster, writer, reader):
    """Reads the lake with another engine. The worker must not change it meanwhile."""
    minio = cluster.minio
    prefix = table_location(cluster.lake_format, "lake", writer.table)
    if cluster.lake_format == "iceberg":
        versions = [key for key in minio.objects(f"{prefix}/metadata/v") if key.endswith(".metadata.json")]
        newest = max(versions, key=lambda key: (len(key), key))
        access = {
            "s3.endpoint": minio.endpoint,
            "s3.region": "us-east-1",
            "s3.access-key-id": ROOT_KEYS.access,
            "s3.secret-access-key": ROOT_KEYS.secret,
        }
        return tuples(writer, reader.ask(metadata=minio.root(newest), properties=access, filter=None))
    copy = cluster.directory / "lake-copy"
    shutil.rmtree(copy, ignore_errors=True)
    for key in minio.objects(f"{prefix}/"):
        (copy / key).parent.mkdir(parents=True, exist_ok=True)
        (copy / key).write_bytes(minio.request("GET", f"/{minio.bucket}/{key}")[1])
    return tuples(writer, reader.read(copy / prefix))
