"""An append-only table with rows that its source lacks continues through DDL and rotation, and has each row once."""

import pytest

from mirrored import MYSQL, on

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]
packaged = on("postgres", "mariadb")


def start(mirror, on_truncate="keep"):
    mirror.execute("CREATE TABLE h (n int, v int)", "INSERT INTO h VALUES (1, 1)")
    mirror.start("--append-only", "h", "--on-truncate", on_truncate)


def synced_rows(mirror):
    mirror.sync()
    return [tuple(row.values()) for row in mirror.rows("h", "n")]


@packaged
@pytest.mark.parametrize(("rule", "purge"), [("keep", "TRUNCATE h"), ("keep", "DELETE FROM h"), ("delete", "DELETE FROM h")])
def test_earlier_rows_keep_their_form(mirror, rule, purge):
    start(mirror, rule)
    mirror.execute(purge, "INSERT INTO h VALUES (2, 2)", "ALTER TABLE h ADD z int DEFAULT 7", "INSERT INTO h VALUES (3, 3, 3)")
    assert synced_rows(mirror) == [(1, 1, None), (2, 2, None), (3, 3, 3)]
    mirror.pause()
    mirror.execute("INSERT INTO h VALUES (4, 4, 4)", mirror.retype("h", "v", "text"), "INSERT INTO h VALUES (5, 'x', 5)")
    mirror.run("resume")
    assert synced_rows(mirror) == [(1, 1, None, None), (2, 2, None, None), (3, 3, 3, None), (4, 4, 4, None), (5, None, 5, "x")]
    [found] = mirror.run("verify")["tables"]
    assert (found["result"], found["kept"]) == ("equal", 1)
    assert found["reason"].startswith("earlier_form")
    assert found["reason"] in mirror.tables()["h"]["notes"]
    mirror.run("resync")
    mirror.assert_equal()


@on(*MYSQL)
def test_a_later_repair_appends_only_the_missing_row(mirror):
    def insert_unlogged(row):
        mirror.execute("XA START 'x'", f"INSERT INTO h VALUES {row}", "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'")

    start(mirror)
    mirror.execute("TRUNCATE h", "INSERT INTO h VALUES (2, 2)", "ALTER TABLE h ADD z int DEFAULT 7")
    mirror.sync()
    insert_unlogged((3, 3, 3))
    assert synced_rows(mirror) == [(1, 1, None), (2, 2, None), (3, 3, 3)]
    insert_unlogged((3, 3, 4))
    assert "lacks 1 of" in mirror.failure("sync")
    assert len(mirror.rows("h", "n")) == 3


@packaged
def test_a_rotated_table_keeps_its_rows(mirror):
    start(mirror)
    for n in (2, 4):
        rotation = f"RENAME TABLE h TO h_{n}, fresh TO h"
        if mirror.is_postgres:
            rotation = f"ALTER TABLE h RENAME TO h_{n}; ALTER TABLE fresh RENAME TO h"
        mirror.execute("CREATE TABLE fresh (n int, v int)", f"INSERT INTO h VALUES ({n}, 1)")
        mirror.execute(rotation, f"INSERT INTO h VALUES ({n + 1}, 1)")
        assert synced_rows(mirror) == [(number, 1) for number in range(1, n + 2)]
