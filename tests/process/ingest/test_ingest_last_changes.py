"""A table that is dropped, renamed or replaced while the pipeline lags still gets the changes before that."""

import pytest

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


def test_the_kept_target_has_the_last_rows(mirror):
    for name in ("stays", "dropped", "renamed", "events"):
        mirror.add_table(name, 2)
    mirror.start("--append-only", "events")
    mirror.pause()
    for name in ("dropped", "renamed", "events"):
        mirror.execute(f"INSERT INTO {name} VALUES (2, 2)", f"DELETE FROM {name} WHERE id = 0")
    mirror.execute("DROP TABLE dropped, events", "ALTER TABLE renamed RENAME TO successor", "INSERT INTO successor VALUES (3, 3)")
    mirror.run("resume")
    mirror.assert_equal()
    kept = {name: [row["v"] for row in mirror.rows(name)] for name, table in mirror.tables().items() if table.get("source_gone")}
    assert kept == {"dropped": [1, 2], "renamed": [1, 2], "events": [0, 1, 2]}


def test_deletes_before_a_swap_do_not_count_against_the_limit(mirror):
    mirror.add_table("t", 3)
    mirror.start()
    mirror.pause()
    mirror.execute("DELETE FROM t", "INSERT INTO t VALUES (7, 7)")
    mirror.add_table("fresh", 0)
    mirror.execute("INSERT INTO fresh VALUES (7, 8)", "DROP TABLE t", "ALTER TABLE fresh RENAME TO t")
    mirror.run("resume")
    mirror.assert_equal()


def test_a_bad_value_or_a_new_column_of_a_dropped_table_stops_nothing(mirror):
    for name in ("stays", "bad", "altered"):
        mirror.add_table(name, 1)
    mirror.start("--column-type", "bad.v=TINYINT")
    mirror.pause()
    mirror.execute("INSERT INTO bad VALUES (1, 1)", "INSERT INTO bad VALUES (2, 1000)", "INSERT INTO altered VALUES (1, 1)")
    mirror.execute("ALTER TABLE altered ADD c int", "INSERT INTO altered VALUES (2, 2, 2)", "DROP TABLE bad, altered")
    mirror.run("resume")
    mirror.assert_equal()
    assert mirror.rows("bad") == mirror.rows("altered") == [{"id": 0, "v": 0}, {"id": 1, "v": 1}]
