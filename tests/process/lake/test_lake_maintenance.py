"""Other engines maintain, upgrade and tag lake tables, and Strom keeps tiering and reading them."""

import json
import pathlib

import pytest

import cli
import iceberg_readers
import paimon_readers
from harness import poll
from lake import create_lake_table, lake_options, sync, table_location

pytestmark = pytest.mark.timeout(900)  # the first test downloads the readers


def append(server, ids):
    cli.write(server, "append", "t", [{"id": value} for value in ids])
    sync(server, "t")


def ids_of(rows):
    return sorted(row["id"] for row in rows)


def iceberg_metadata(location):
    return json.loads(iceberg_readers.metadata_file(location).read_text())


def start(make_server, tmp_path, lake_format, properties):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    create_lake_table(server, "t", ["id INT"], "--buckets", 1, properties=properties)
    return server, table_location(lake_format, tmp_path / "lake", "t")


def test_an_iceberg_table_is_tiered_after_an_upgrade_to_version_3(make_server, tmp_path):
    server, location = start(make_server, tmp_path, "iceberg", {})
    append(server, [1, 2])
    poll(lambda: "strom-registered" in iceberg_metadata(location)["refs"], "the snapshot is not tagged")
    server.stop()
    with iceberg_readers.Reader("pyiceberg") as pyiceberg:
        assert ids_of(pyiceberg.read(location)) == [1, 2]
    upgraded = iceberg_metadata(location) | {"format-version": 3, "next-row-id": 0}
    iceberg_readers.metadata_file(location).write_text(json.dumps(upgraded))

    server.start()
    cli.strom(server, "table", "alter", "t", "--set", "table.datalake.freshness=2h")
    cli.write(server, "append", "t", [{"id": 3}])
    cli.strom(server, "lake", "sync", "t")
    assert iceberg_metadata(location)["next-row-id"] == 3
    assert ids_of(cli.scan(server, "t")) == [1, 2, 3]


def test_paimon_expiry_ignores_a_directory_among_the_tags(make_server, tmp_path):
    server, location = start(make_server, tmp_path, "paimon",
                             {"paimon.snapshot.num-retained.min": "1", "paimon.snapshot.num-retained.max": "1",
                              "table.datalake.auto-expire-snapshot": "true"})
    pathlib.Path(location, "tag/tag-success-file").mkdir(parents=True)
    for value in (1, 2):
        append(server, [value])
    poll(lambda: not pathlib.Path(location, "snapshot/snapshot-1").exists(), "the first snapshot has not expired")
    server.stop()
    with paimon_readers.Reader("pypaimon") as pypaimon:
        assert ids_of(pypaimon.read(location)) == [1, 2]


@pytest.mark.full
def test_the_iceberg_tag_outlives_the_age_limit_of_other_tags(make_server, tmp_path):
    server, location = start(make_server, tmp_path, "iceberg", {"iceberg.history.expire.max-ref-age-ms": "1"})
    append(server, [1])
    poll(lambda: "strom-registered" in iceberg_metadata(location)["refs"], "the snapshot is not tagged")
    server.stop()
    tagged = iceberg_metadata(location)["refs"]["strom-registered"]
    with iceberg_readers.Reader("java") as java:
        for _ in range(2):
            java.ask(command="maintain", location=location)
        assert iceberg_metadata(location)["refs"]["strom-registered"] == tagged
        append(server.start(), [2])
        assert ids_of(java.read(location)) == [1, 2]
