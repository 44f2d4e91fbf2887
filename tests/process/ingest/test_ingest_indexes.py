"""A mirrored table's secondary indexes follow its columns and its repairs, and never stop the pipeline."""

import cli
from harness import expect
from indexed import await_complete, index_columns, lookup


def ids(mirror, table, condition):
    await_complete(mirror.target, f"{mirror.name}.{table}")
    return [row[0] for row in lookup(mirror.target, f"{mirror.name}.{table}", condition)]


def test_indexes_follow_the_source(mirror):
    mirror.add_table("t", 20, "renamed int, widened int, retyped varchar(20), floating int, dropped int, secret int")
    mirror.add_table("other", 3, "elsewhere int")
    columns = ["renamed", "widened", "retyped", "floating", "dropped", "secret"]
    mirror.execute("UPDATE t SET " + ", ".join(f"{column} = id % 10" for column in columns))
    mirror.start("--set", "table.index.shared=elsewhere", buckets=2)
    table = f"{mirror.name}.t"
    assert index_columns(mirror.target, f"{mirror.name}.other") == {"shared": ["elsewhere"]}
    cli.strom(mirror.target, "sql", "--write", "; ".join(f"CREATE INDEX by_{name} ON {table} ({name})" for name in columns))

    with mirror.writing("t", range(20)):
        mirror.execute(
            "ALTER TABLE t RENAME COLUMN renamed TO new_name",
            mirror.retype("t", "widened", "bigint"),
            mirror.retype("t", "retyped", "decimal(6,2)"),
            "ALTER TABLE t ALTER floating TYPE float8" if mirror.is_postgres else mirror.retype("t", "floating", "double"),
            "ALTER TABLE t DROP dropped",
            "UPDATE t SET new_name = 3, widened = 5000000000, retyped = 3 WHERE id = 0",
        )
        mirror.sync()
    mirror.assert_equal()
    assert ids(mirror, "t", "new_name = 3") == ids(mirror, "t", "retyped = 3") == [0, 3, 13]
    assert ids(mirror, "t", "widened IN (3, 5000000000)") == [0, 3, 13]
    assert ids(mirror, "t", "dropped = 3") == []

    # A resync drops the leftover columns, and a table that takes the name is repaired in place.
    mirror.run("alter", "--exclude-columns", "t.secret")
    mirror.run("resync", "t")
    mirror.assert_equal(without=["t.secret"])
    mirror.execute(
        "CREATE TABLE fresh (LIKE t INCLUDING ALL)" if mirror.is_postgres else "CREATE TABLE fresh LIKE t",
        "INSERT INTO fresh SELECT * FROM t WHERE id <> 13",
        "UPDATE fresh SET new_name = 3 WHERE id = 7",
        "DROP TABLE t",
        "ALTER TABLE fresh RENAME TO t",
    )
    mirror.assert_equal(without=["t.secret"])
    assert ids(mirror, "t", "new_name = 3") == [0, 3, 7]
    expected = {"by_renamed": ["new_name"], "by_widened": ["widened"], "by_retyped": ["retyped"]}
    assert index_columns(mirror.target, table) == expected
    dropped = (f"dropped secondary index .* table={table} index=by_{name} " for name in ("floating", "dropped", "secret"))
    expect(mirror.target.text(), f"rebuilding secondary index .* table={table} index=by_retyped ", *dropped)
