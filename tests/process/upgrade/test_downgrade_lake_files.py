"""Release 0.4 and this one take turns with one lake table."""

import json

import pytest

import cli
from lake import lake_options, sync
from released import format4_binary
from server import BINARY
from updated_table import SMALL_FILES, UpdatedTable

pytestmark = [pytest.mark.full, pytest.mark.timeout(3600)]


def rows_of(server, table, binary):
    output = cli.strom(server, "sql", "--output", "json", f'SELECT id, n FROM "{table}"', binary=binary)
    return map(json.loads, output.splitlines())


@pytest.mark.parametrize(("lake_format", "properties"), [
    ("iceberg", SMALL_FILES),
    ("iceberg", SMALL_FILES | {"iceberg.format-version": "3"}),
    ("paimon", {}),
    ("paimon", {"paimon.deletion-vectors.enabled": "true"}),
])
def test_the_last_release_reads_and_continues_the_table(make_server, tmp_path, lake_format, properties):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    table = UpdatedTable(server, properties)
    for binary in (format4_binary(), BINARY):
        server.stop()
        server.binary = binary
        server.start()
        for _ in range(2):
            table.check(binary, rows_of(server, "t$lake", binary))
            table.change()
            table.check(binary, rows_of(server, "t", binary))
            sync(server, "t")
