"""Changes that the binlog of MariaDB or MySQL lacks are repaired in place, and only in the tables that they can have reached."""

import itertools
import re
import signal

import pytest

from harness import expect, poll
from mirrored import MYSQL, on, repeating
from mysql_servers import PARTITIONS

pytestmark = pytest.mark.timeout(900)
EVERY_VERSION = pytest.mark.parametrize(
    "source_kind", ["mariadb", *(pytest.param(kind, marks=pytest.mark.full) for kind in ("mysql", "newest_mysql"))]
)
FULL_LOAD = ("--repair-load", 1)


def passes(mirror):
    return {table["table"]: table.get("last_pass") for table in mirror.sync()["tables"]}


def compared_after(mirror, *statements):
    """Returns the tables that these statements cause to be compared."""
    before = passes(mirror)
    mirror.execute(*statements)
    return {name for name, last in passes(mirror).items() if last != before.get(name)}


def stopped(mirror):
    mirror.failure("sync")
    return {name: table["error"] for name, table in mirror.tables().items() if table["state"] == "stopped"}


# Each table has ten rows and these further columns. The @ stands for ALTER TABLE and its name.
HIDDEN_STEPS = {
    "relabelled": ("", "@ ADD e ENUM('new','paid'); UPDATE {} SET e = 'paid'; @ MODIFY e ENUM('NEW','PAID')"),
    "recoded": (
        "s VARCHAR(20) CHARSET latin1 DEFAULT 'Ã©'",
        "@ MODIFY s VARCHAR(20) CHARACTER SET 'binary'; @ MODIFY s VARCHAR(20) CHARSET utf8mb4",
    ),
    "renumbered": ("", "DELETE FROM {} WHERE id = 1; @ MODIFY id INT AUTO_INCREMENT; @ MODIFY id INT"),
    "rounded": ("d DECIMAL(5,2) DEFAULT 1.25", "@ MODIFY d INT; @ MODIFY d DECIMAL(5,2)"),
    "emptied": ("", "UPDATE {} SET v = 5; @ DROP v; @ ADD v INT"),
    "retyped": ("", "@ MODIFY v TEXT; UPDATE {} SET v = 'x'; UPDATE {} SET v = '7'; @ MODIFY v INT"),
    "truncated": ("", "TRUNCATE {}; INSERT INTO {} VALUES (3, 4)"),
    "partitioned": ("", f"INSERT INTO {{}} VALUES (15, 1); @ {PARTITIONS}; @ DROP PARTITION p"),
}
RARER_HIDDEN_STEPS = {
    "exchanged_names": ("w INT DEFAULT 7", "@ CHANGE v w INT, CHANGE w v INT; UPDATE {} SET v = 9 WHERE id = 1"),
    "filled": ("", "@ ADD w INT DEFAULT 1; @ ALTER w SET DEFAULT NULL"),
    "cut": ("s VARCHAR(9) DEFAULT 'abcdef'", "SET sql_mode = ''; @ MODIFY s VARCHAR(2); @ MODIFY s VARCHAR(9)"),
    "coarser": ("t DATETIME(6) DEFAULT '2024-01-01 00:00:00.25'", "@ MODIFY t DATETIME"),
    "label_between": ("e ENUM('a','c') DEFAULT 'c'", "@ MODIFY e ENUM('a','b','c'); UPDATE {} SET e = 'b' WHERE id = 1"),
    "widened": ("", "UPDATE {} SET v = 3; @ MODIFY v BIGINT UNSIGNED; UPDATE {} SET v = ~0 WHERE id = 1"),
    "keyless_meanwhile": ("", "@ DROP PRIMARY KEY; UPDATE {} SET id = 20 WHERE id = 1; @ ADD PRIMARY KEY (id)"),
    "unlogged": ("b BINARY(2) DEFAULT 'a'", "SET sql_log_bin = 0; @ MODIFY b BINARY(3)"),
    "minimal": (
        "w INT DEFAULT 7",
        "SET binlog_row_image = MINIMAL; UPDATE {} SET v = 2; UPDATE {} SET id = 20 WHERE id = 1; INSERT INTO {} SET id = 30",
    ),
    "patched": (
        "j JSON",
        "UPDATE {} SET j = JSON_ARRAY(1, REPEAT('x', 99)); SET @a = 1 /*!80000 , binlog_row_value_options = PARTIAL_JSON */; "
        "UPDATE {} SET j = JSON_SET(j, '$[0]', 2)",
    ),
    "undone": (
        "",
        "CREATE TABLE plain (id INT PRIMARY KEY) /*M! ENGINE=MyISAM */; BEGIN; UPDATE {} SET v = 2; SAVEPOINT s; "
        "UPDATE {} SET v = 3; INSERT INTO plain VALUES (1); ROLLBACK TO s; COMMIT",
    ),
    "staged": ("", "DELETE FROM {} WHERE id > 2; UPDATE {} SET v = 77"),
    "exchanged": ("", f"@ {PARTITIONS}; @ EXCHANGE PARTITION p WITH TABLE staged"),
    "cleared": ("", f"@ {PARTITIONS}; @ TRUNCATE PARTITION p, q"),
}


@on(*MYSQL)
@pytest.mark.parametrize("cases", [HIDDEN_STEPS, pytest.param(RARER_HIDDEN_STEPS, marks=pytest.mark.full)])
def test_steps_that_the_catalog_no_longer_shows_are_repaired(mirror, cases):
    mirror.add_table("kept")
    for name, (columns, _) in cases.items():
        mirror.add_table(name, more=columns)
    mirror.start(*FULL_LOAD)
    mirror.pause()
    for name, (_, steps) in cases.items():
        mirror.execute(*steps.replace("@ ", "ALTER TABLE {} ").replace("{}", name).split("; "))
    mirror.run("resume")
    mirror.assert_equal()
    assert not passes(mirror)["kept"]
    harmless = ["MODIFY v INTEGER COMMENT 'x'", "ADD INDEX (v), COMMENT 'y'", "ALTER v SET DEFAULT 1"]
    assert not compared_after(mirror, *(f"ALTER TABLE kept {clause}" for clause in harmless))
    assert not compared_after(mirror, "ALTER TABLE kept ADD w VARCHAR(9) DEFAULT NULL")


@on(*MYSQL)
def test_the_statements_of_gh_ost_change_no_row_and_leak_no_renamed_column(mirror):
    mirror.add_table("t", more="ssn VARCHAR(9) DEFAULT 'secret'")
    mirror.start("--exclude-columns", "t.ssn")
    logged = mirror.changelog_length("t")
    with mirror.looking_up("t", range(10)):
        mirror.execute(
            "create /* gh-ost */ table `_t_ghc` (id bigint auto_increment primary key, hint varchar(64))",
            "create /* gh-ost */ table `_t_gho` like `t`",
            "alter /* gh-ost */ table `_t_gho` add index (v), change ssn tax VARCHAR(9)",
            "insert /* gh-ost */ ignore into `_t_gho` (select * from `t` force index (`PRIMARY`) lock in share mode)",
            "create /* gh-ost */ table `_t_del` (id int auto_increment primary key)",
        )
        mirror.sync()
        mirror.execute(
            "drop /* gh-ost */ table if exists `_t_del`",
            "rename /* gh-ost */ table `t` to `_t_del`, `_t_gho` to `t`",
            "drop /* gh-ost */ table if exists `_t_ghc`",
            "INSERT INTO t VALUES (10, 10, 'secret')",
        )
        mirror.assert_equal("t", without=["t.tax"])
    assert mirror.tables().keys() == {"t"}
    assert mirror.changelog_length("t") == logged + 1


@pytest.mark.full
@on(*MYSQL)
@pytest.mark.parametrize("removal", ["DROP TABLE child, parent", "DROP DATABASE {0}; CREATE DATABASE {0}; USE {0}"])
def test_recreated_tables_keep_their_mirrors_until_a_resync(mirror, removal):
    def create(rows):
        mirror.add_table("parent", rows)
        mirror.add_table("child", rows, "FOREIGN KEY (v) REFERENCES parent (id) ON DELETE CASCADE")

    create(10)
    mirror.add_table("other")
    mirror.start()
    mirror.pause()
    mirror.execute(*removal.format(mirror.name).split("; "))
    create(12 if "DATABASE" in removal else 0)
    mirror.execute("INSERT INTO parent VALUES (50, 0), (51, 0)", "DELETE FROM parent WHERE id = 50")
    mirror.run("resume")
    assert stopped(mirror).keys() >= {"parent", "child"}
    assert [mirror.changelog_length(name) for name in ("parent", "child", "other")] == [10] * 3
    mirror.run("resync")
    mirror.assert_equal()


@EVERY_VERSION
def test_cascades_reach_exactly_the_descendants(mirror, source_kind):
    def check(statement, *descendants):
        assert compared_after(mirror, statement) == (set() if source_kind == "newest_mysql" else set(descendants))

    mirror.add_table("root", 150)
    mirror.add_table("child", 150, "CONSTRAINT up FOREIGN KEY (v) REFERENCES root (id) ON DELETE CASCADE ON UPDATE CASCADE")
    mirror.add_table("nulled", more="FOREIGN KEY (v) REFERENCES child (id) ON DELETE SET NULL")
    mirror.add_table("beyond", more="FOREIGN KEY (v) REFERENCES nulled (id) ON DELETE CASCADE")
    mirror.add_table("restricted", 1, "FOREIGN KEY (v) REFERENCES root (id)")
    mirror.add_table("tree")
    mirror.start("--exclude", "root", *FULL_LOAD)
    check("UPDATE root SET v = v + 1")
    check("UPDATE root SET id = -1 WHERE id = 1", "child")
    check("DELETE FROM root WHERE id > 5", "child", "nulled")
    mirror.execute("UPDATE tree SET v = NULLIF(id - 1, -1)")
    check("ALTER TABLE tree ADD FOREIGN KEY (v) REFERENCES tree (id) ON DELETE CASCADE")
    check("DELETE FROM tree WHERE id = 4", "tree")
    mirror.assert_equal(without=["root"])
    mirror.pause()
    mirror.execute("DELETE FROM root WHERE id = 2", "ALTER TABLE child DROP FOREIGN KEY up")
    mirror.run("resume")
    mirror.assert_equal("child", "nulled")


@pytest.mark.full
@on("mariadb", "mysql")
def test_cascades_through_another_database_and_ignored_ones(mirror):
    other = f"{mirror.name}_other"
    mirror.execute(f"CREATE DATABASE {other}")
    mirror.add_table(f"{other}.root")
    mirror.add_table(f"{other}.parent", more=f"FOREIGN KEY (v) REFERENCES {other}.root (id) ON DELETE CASCADE")
    mirror.add_table("t", more=f"FOREIGN KEY (v) REFERENCES {other}.parent (id) ON DELETE CASCADE")
    [grant] = re.findall(r"run (GRANT .*?);", str(mirror.start()))
    mirror.execute(f"DELETE FROM {other}.parent WHERE id = 1")
    mirror.assert_equal()
    mirror.execute(grant, f"DELETE FROM {other}.root WHERE id = 2")
    mirror.assert_equal()
    mirror.run("alter", *mirror.source.arguments(mirror.name + "?cascades=ignore"))
    assert not compared_after(mirror, f"DELETE FROM {other}.root WHERE id = 3")
    assert len(mirror.rows("t")) == 8


@pytest.mark.full
@on("mariadb", "mysql")
def test_sync_ends_and_no_key_is_lost_while_every_transaction_raises_a_doubt(mirror):
    def change():
        number = next(numbers)
        inserts = [f"INSERT INTO {name} VALUES ({number}, {number})" for name in ("parent", "child")]
        branch = ["XA START 'x'", f"UPDATE child SET v = {number % 5} WHERE id = 0", "XA END 'x'", "XA PREPARE 'x'"]
        mirror.execute(*inserts, f"DELETE FROM parent WHERE id = {number - 5}", *branch, "XA COMMIT 'x'")

    numbers = itertools.count(10)
    mirror.add_table("parent")
    mirror.add_table("child", more="FOREIGN KEY (v) REFERENCES parent (id) ON DELETE CASCADE")
    mirror.start()
    with mirror.looking_up("child", range(5)), repeating(change, 0.005):
        for _ in range(3):
            [(oldest,)] = mirror.execute("SELECT MIN(id) FROM child WHERE id >= 5")
            mirror.signal_worker(signal.SIGKILL)
            mirror.sync()
            assert not [row for row in mirror.rows("child") if 5 <= row["id"] < oldest]
    mirror.assert_equal()


@on(*MYSQL)
def test_an_xa_transaction_is_repaired_at_its_commit_even_after_a_restart(mirror):
    def branch(name):
        changes = [f"UPDATE {name} SET v = -1 WHERE id < 3", f"DELETE FROM {name} WHERE id = 5"]
        return [f"XA START '{name}'", *changes, f"XA END '{name}'"]

    for name in "abc":
        mirror.add_table(name)
    mirror.start(*FULL_LOAD)
    for name in "ab":
        assert not compared_after(mirror, *branch(name), f"XA PREPARE '{name}'")
    mirror.signal_worker(signal.SIGKILL)
    assert compared_after(mirror, "XA COMMIT 'a'", "XA ROLLBACK 'b'") == {"a"}
    mirror.execute(*branch("c"), "XA COMMIT 'c' ONE PHASE")
    mirror.assert_equal()
    assert mirror.changelog_length("b") == 10


@pytest.mark.full
@EVERY_VERSION
def test_a_logged_statement_is_judged_by_its_tables_views_functions_and_triggers(mirror):
    def logged(*statements):
        compared = compared_after(mirror, "SET binlog_format = STATEMENT", *statements)
        mirror.assert_equal(sync=False)
        return compared

    other, change = f"{mirror.name}_other", f"UPDATE {mirror.name}.b SET v = v + 1"
    mirror.source.create_database(other)
    for name in ("a", "b", f"{other}.sums", f"{other}.data", f"{other}.triggered"):
        mirror.add_table(name)
    mirror.execute(
        f"CREATE TRIGGER {other}.g AFTER DELETE ON {other}.triggered FOR EACH ROW {change}",
        f"CREATE FUNCTION {other}.f() RETURNS INT DETERMINISTIC BEGIN {change}; RETURN 1; END",
        f"CREATE VIEW {other}.calling AS SELECT {other}.f() AS n",
        f"CREATE VIEW {other}.alias AS SELECT * FROM a",
    )
    mirror.start(*FULL_LOAD)
    checksum = f"REPLACE INTO {other}.sums (id, v) SELECT COUNT(*), BIT_XOR(CRC32(v)) % 9 FROM {other}.data FORCE INDEX (PRIMARY)"
    assert logged(checksum) == ({"a", "b"} if mirror.source.is_mariadb else set())
    assert logged(f"DELETE FROM {other}.triggered WHERE id = 0") == {"a", "b"}
    mirror.execute(*(f"GRANT TRIGGER ON {name}.* TO strom" for name in (other, mirror.name)))
    assert not logged(checksum)
    assert logged("UPDATE a SET v = ABS(v) + 1") == {"a"}
    for statement in (
        f"DELETE FROM {other}.triggered WHERE id = 1",
        f"UPDATE {other}.alias SET v = 0",
        f"UPDATE {other}.sums SET v = {other}.f()",
        f"REPLACE INTO {other}.sums SELECT n, n FROM {other}.calling",
    ):
        assert logged(statement) == {"a", "b"}, statement
    mirror.pause()
    mirror.execute("SET binlog_format = STATEMENT", f"DELETE FROM {other}.triggered", f"DROP TRIGGER {other}.g")
    mirror.run("resume")
    mirror.assert_equal()


@on(*MYSQL)
def test_unique_and_named_keys_are_compared_exactly_despite_their_collation(mirror):
    tables = {"by_unique": ", UNIQUE z (k), UNIQUE a (v)", "by_prefix": ", UNIQUE (k(3))", "named": "", "keyless": ""}
    for name, indexes in tables.items():
        mirror.execute(
            f"CREATE TABLE {name} (k VARCHAR(9) CHARSET latin1 NOT NULL, v INT, d DATE {indexes})",
            "SET sql_mode = ''",
            f"INSERT INTO {name} VALUES " + ",".join(f"('{key}', {number}, 0)" for number, key in enumerate("abcdéfg")),
        )
    mirror.execute("INSERT INTO named (k) VALUES ('D'), ('d ')")  # The first page ends among the keys that equal 'd'.
    expect(str(mirror.start("--key", "named=K", *FULL_LOAD)), "keyless", "--append-only")
    mirror.assert_equal("named")
    for name in tables:
        mirror.execute(
            f"UPDATE {name} SET k = 'x' WHERE v = 5",
            f"DELETE FROM {name} WHERE v = 6",
            "SET binlog_format = STATEMENT",
            f"UPDATE {name} SET k = ELT(v + 1, 'A', 'b ', k, k, 'e') WHERE v < 5",
        )
    mirror.execute("ALTER TABLE by_unique ADD UNIQUE b (k, v)")
    mirror.assert_equal(without=["keyless"])
    mirror.execute("SET binlog_format = STATEMENT", "INSERT INTO named (k) VALUES ('c')")
    expect(stopped(mirror)["named"], "duplicate values")


@pytest.mark.full
@on(*MYSQL)
def test_an_append_only_table_gets_each_row_once_under_writes(mirror):
    mirror.execute(
        "CREATE TABLE t (v INT, s TEXT)", "INSERT INTO t VALUES (1, REPEAT('x', 5000))", *["INSERT INTO t SELECT * FROM t"] * 10
    )
    with mirror.connect() as session, repeating(lambda: session.query("INSERT INTO t VALUES (2, 'y')"), 0.005):
        mirror.start("--append-only", "t")
        assert mirror.run("verify")["equal"]
    mirror.assert_equal()
    mirror.execute("TRUNCATE t", "INSERT INTO t VALUES (3, 'z')")
    mirror.assert_equal()


@pytest.mark.full
@on(*MYSQL)
def test_the_check_sends_no_more_queries_for_more_tables(mirror):
    def queries_with(numbers):
        for number in numbers:
            mirror.add_table(f"t{number}", 0, "FOREIGN KEY (v) REFERENCES t0 (id) ON DELETE CASCADE")
        [(_, before)] = mirror.execute("SHOW GLOBAL STATUS LIKE 'Questions'")
        assert len(mirror.run("create", *mirror.arguments, "--dry-run")["plan"]) == numbers.stop
        return int(mirror.execute("SHOW GLOBAL STATUS LIKE 'Questions'")[0][1]) - int(before)

    few = queries_with(range(2))
    assert queries_with(range(2, 60)) < few + 10


@pytest.mark.full
@on("mariadb")
@pytest.mark.parametrize("order", ["ASC", "DESC"])
def test_a_copy_does_not_skip_a_null_in_a_named_key(mirror, order):
    mirror.execute(f"CREATE TABLE t (id INT, UNIQUE (id {order}))", "INSERT INTO t SELECT NULLIF(seq, 50) FROM seq_1_to_50")
    mirror.create(*mirror.arguments, "--key", "t=id")
    assert "have NULL or duplicate values" in mirror.failure("sync")


@on(*MYSQL)
def test_a_repair_reads_a_column_that_was_added_just_before_its_statement(mirror):
    """A sync would read the catalog, and so hide a repair that does not."""
    mirror.add_table("t")
    mirror.start(*FULL_LOAD)
    mirror.execute("ALTER TABLE t ADD w INT", "SET binlog_format = STATEMENT", "UPDATE t SET w = 5")
    poll(lambda: mirror.tables()["t"].get("last_pass"), "no repair has ended")
    mirror.assert_equal()
