"""Backups hold the definition of a secondary index, and a restored table builds it again."""

import shutil

import sql
from cli import strom
from copy_restores import SITE, restore_table, take_copy
from indexed import await_complete, lookup
from restoring import restore, storage


def test_restored_tables_have_their_indexes(make_server, tmp_path):
    server = make_server(storage(tmp_path) | SITE).start()
    sql.values(server, "--write", """CREATE TABLE t (id INT PRIMARY KEY, owner INT) DISTRIBUTED INTO 2 BUCKETS;
        CREATE INDEX by_owner ON t (owner); INSERT INTO t SELECT range, range % 50 FROM range(100)""")
    take_copy(server, tmp_path / "vault")
    sql.values(server, "--write", "UPDATE t SET owner = 7 WHERE id = 0; DELETE FROM t WHERE id = 57")
    restore_table(server, "t", tmp_path / "vault", "--as", "earlier")
    strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    server.start()
    for table, expected in {"earlier": [(7, 7), (57, 7)], "t": [(0, 7), (7, 7)]}.items():
        await_complete(server, table)
        assert lookup(server, table, "owner = 7") == expected
