"""The release bb38b5ef knows no mirrors, and both its command line and its server say so."""

import json

import pytest

from cli import failure, strom
from mirror_fixtures import MIRROR_OPTIONS, Mirror
from released import format3_binary

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


def test_an_older_command_line_cannot_change_or_misread_a_mirror(make_server):
    server = make_server(MIRROR_OPTIONS).start()
    strom(server, "table", "create", "t", "--column", "k BIGINT")
    Mirror(server, "copy").of_tables(None, "fluss.t").sync()
    for command in (["status", "copy"], ["drop", "copy", "--force"], ["resync", "copy"]):
        assert "is a mirror, which this client does not know" in failure(server, "ingest", *command, binary=format3_binary())
    assert json.loads(strom(server, "ingest", "list", "--output", "json", binary=format3_binary())) == {"pipelines": []}


def test_an_older_server_refuses_mirrors(make_server):
    server = make_server()
    server.binary = format3_binary()
    mirror = Mirror(server.start(), "copy")
    assert "upgrade all servers" in mirror.failure("create", "--tables", "fluss.t", "--mode", "mirror")
    assert "upgrade all servers" in mirror.failure("promote", "--all")
