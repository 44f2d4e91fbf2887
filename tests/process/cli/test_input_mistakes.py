"""A URL in place of a file, and a word that an option does not know, get an error that names the cause."""

import pytest

import test_load_files
from cli import failure, run

tables = test_load_files.tables


@pytest.mark.parametrize("url", ["https://localhost/a.csv", "s3://bucket/*.parquet", "http://me:secret@localhost/?secret"])
def test_a_url_is_named_without_its_secrets(tables, url):
    for command in (["table", "create", tables.name(), "--from"], ["append", tables.create(["id INT"])]):
        said = failure(tables.server, *command, url)
        assert "expected a local path, found a URL" in said
        assert "secret" not in said


@pytest.mark.parametrize(
    ("arguments", "valid"),
    [
        (["lake", "snapshots", "t", "-o", "csv"], "table, json"),
        (["scan", "t", "-o", "xml"], "table, csv, spreadsheet, json"),
        (["append", "t", "--format", "xml"], "csv, tsv, json, parquet, arrow"),
    ],
)
def test_an_invalid_choice_lists_the_valid_ones(tables, arguments, valid):
    done = run(tables.server, *arguments)
    assert done.returncode != 0
    assert f"invalid value '{arguments[-1]}'; valid values: {valid}" in done.stderr
