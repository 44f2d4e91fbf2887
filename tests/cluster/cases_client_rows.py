"""The command line and tables with a primary key: rows are written, changed, deleted and found."""
import json
import subprocess

from cases_client import NULLS, ROW, TYPES, Strom, columns_of_all_types
from harness import case, expect, full_scale
from server import BINARY, Server

ORDERS = ["region STRING", "id INT", "state STRING", "total DECIMAL(8, 2)"]


def lines(rows):
    return "".join(json.dumps(row) + "\n" for row in rows)


def found(text):
    return [json.loads(line) for line in text.splitlines()]


@case()
def rows_change(directory):
    """An order is placed, paid and deleted: a lookup tells its last state, the changelog all of them in their order."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("orders", ORDERS, "--primary-key", "region,id", "--bucket-by", "region", "--buckets", "2")
        strom("upsert", "orders", "--format", "csv", text="region,id,state,total\neu,1,placed,9.5\neu,2,placed,\nus,1,placed,3\n")
        strom("upsert", "orders", "--format", "csv", "--columns", "region,id,state", text="region,id,total,state\neu,1,77,paid\n")
        assert found(strom("lookup", "orders", "eu,1", "--output", "json")) == [
            {"region": "eu", "id": 1, "state": "paid", "total": "9.50"}]
        assert strom("lookup", "orders", "eu,2", "eu,1", "eu,3", "--columns", "id,state", "--output", "csv") == "id,state\n2,placed\n1,paid\n"
        assert len(found(strom("lookup", "orders", "--prefix", "eu", "--output", "json"))) == 2
        strom("delete", "orders", "eu,1", "us,5")
        changes = found(strom("scan", "orders", "--changelog", "--where", "region = 'eu' AND id = 1", "--columns", "state", "--output", "json"))
        assert [(row["_change_type"], row["state"]) for row in changes] == [
            ("insert", "placed"), ("update_before", "placed"), ("update_after", "paid"), ("delete", "paid")], changes
        left = strom("scan", "orders", "--where", "total IS NULL", "--output", "csv")
        assert left == "region,id,state,total\neu,2,placed,\n"
        strom("delete", "orders", "--format", "csv", text=left)
        assert strom.rows("orders") == [{"region": "us", "id": 1, "state": "placed", "total": "3.00"}]


@case()
def every_type_of_value(directory):
    """Rows of all types come back as they were, from lookups and from scans, in both formats of rows."""
    with Server(directory).start() as server:
        strom = Strom(server)
        for kind in ("COMPACTED", "INDEXED"):
            table = kind.lower()
            strom.create(table, columns_of_all_types(), "--primary-key", "id", "--set", f"table.kv.format={kind}")
            strom("upsert", table, "--format", "json", text=lines((ROW, NULLS)))
            assert sorted(strom.rows(table), key=lambda row: row["id"]) == [ROW, NULLS]
            assert found(strom("lookup", table, "2", "1", "--output", "json")) == [NULLS, ROW]
        for name, _ in TYPES[1:16]:  # each of the types that may be a key
            key = {"name": "a,b", "tiny": "7"}.get(name, json.dumps(ROW[name]).strip('"').lstrip("-"))
            strom.create(f"by_{name}", columns_of_all_types(), "--primary-key", name)
            strom("upsert", f"by_{name}", "--format", "json", text=lines([ROW | {name: key}]))
            rows = found(strom("lookup", f"by_{name}", key, "--output", "json", "--columns", "id"))
            assert rows == [{"id": 1}], f"{name} {key}"


@case()
def partitioned_rows(directory):
    """Partitions come with their first row; keys find theirs."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("orders", ORDERS, "--primary-key", "region,id", "--partition-by", "region")
        assert strom("lookup", "orders", "eu,1", "--output", "csv") == "region,id,state,total\n"
        strom("upsert", "orders", "--format", "csv", "--no-header", text="eu,1,placed,1\nus,1,placed,2\nus,2,paid,3\n")
        assert found(strom("lookup", "orders", "us,1", "--columns", "total", "--output", "json")) == [{"total": "2.00"}]
        assert sorted(row["id"] for row in strom.rows("orders", "--partition", "region=us")) == [1, 2]
        assert len(strom.rows("orders", "--limit", "1")) == 1
        expect(strom("lookup", "orders", "--prefix", "us", status=1), r"does not support prefix lookup: .* primary key \[id\]")
        expect(strom("lookup", "orders", "eu,9", "--insert", status=1), r"is partitioned: insert-if-not-exists lookups are not supported")


@case()
def merged_rows(directory):
    """Tables that sum up, and tables that number their rows, are made on the command line."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("sums", ["id INT", "total BIGINT"], "--primary-key", "id", "--set", "table.merge-engine=aggregation",
                     "--aggregate", "total=sum")
        for _ in range(3):
            strom("upsert", "sums", "--format", "csv", text="id,total\n1,5\n1,6\n")
        assert strom.rows("sums") == [{"id": 1, "total": 33}]
        expect(strom("table", "info", "sums"), r"primary key +id", r"aggregate +total=sum")
        strom.create("users", ["name STRING", "number BIGINT"], "--primary-key", "name", "--auto-increment", "number")
        strom("upsert", "users", "--format", "csv", text="name\nann\nbob\nann\n")
        assert sorted(row["number"] for row in strom.rows("users")) == [1, 2]
        for _ in range(2):
            assert strom("lookup", "users", "cid", "bob", "--insert", "--output", "csv") == "name,number\ncid,3\nbob,2\n"


@case()
def follows_the_changes(directory):
    """A changelog that is followed shows changes as soon as they are made."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", ["id INT", "n INT"], "--primary-key", "id")
        with subprocess.Popen([BINARY, "scan", "t", "--changelog", "--follow", "--output", "json", "--limit", "3", "--server",
                               f"localhost:{server.port}"], stdout=subprocess.PIPE, text=True) as scan:
            for i in range(2):
                strom("upsert", "t", "--format", "json", text=json.dumps({"id": 7, "n": i}))
            assert [json.loads(scan.stdout.readline()) for _ in range(3)] == [
                {"_change_type": "insert", "id": 7, "n": 0}, {"_change_type": "update_before", "id": 7, "n": 0},
                {"_change_type": "update_after", "id": 7, "n": 1}]
            assert scan.wait(30) == 0


@case()
def says_what_to_use(directory):
    """A command that is for the other kind of table names the right one; wrong keys and columns are named."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("log", ["id INT"])
        strom.create("keyed", ["id INT", "n INT"], "--primary-key", "id")
        rows = {"text": "id\n1\n"}
        expect(strom("append", "keyed", "--format", "csv", **rows, status=1), r"^strom append: .*has a primary key: use `strom upsert`")
        expect(strom("upsert", "log", "--format", "csv", **rows, status=1), r"^strom upsert: .*no primary key.*`strom append`")
        expect(strom("delete", "log", "1", status=1), r"^strom delete: .*no primary key")
        expect(strom("lookup", "log", "1", status=1), r"^strom lookup: .*no primary key")
        expect(strom("lookup", "keyed", "x", status=1), r"key 'x': id: expected INT NOT NULL, found 'x'")
        expect(strom("scan", "keyed", "--follow", status=1), r"add --changelog")
        expect(strom("upsert", "keyed", "--format", "csv", "--columns", "n", text="n\n1\n", status=1),
               r"column 'id' is required: it is part of the primary key")
        expect(strom("table", "create", "t", "--column", "id INT", "--primary-key", "no", status=1), r"no")


@case()
def bench_writes_and_finds_rows(directory):
    """Small loads of `strom bench` on tables with a primary key do what they say. How fast is not looked at."""
    with Server(directory).start() as server:
        strom = Strom(server)

        def measure(*arguments):
            return json.loads(strom("bench", *arguments, "--output", "json"))
        assert measure("put", "--rows", "1000", "--row-bytes", "50")["rows"] == 1000
        assert measure("scan", "bench.keyed")["rows"] == 1000
        measure("put", "--rows", "500", "--keys", "1000", "--partial")
        assert measure("scan", "bench.keyed", "--limit", "2000")["rows"] == 1000
        looked_up = measure("lookup", "--keys", "1000", "--lookups", "3000", "--callers", "10")
        assert looked_up["lookups"] == looked_up["rows"] == 3000 and 0 < looked_up["p50_ms"] <= looked_up["p99_ms"], looked_up
        assert measure("lookup", "--keys", "1000", "--lookups", "5", "--prefix")["rows"] == 500
        popular = ("--popularity", "zipf", "--keys", "1000")
        assert measure("put", "--rows", "500", "--writers", "2", *popular)["rows"] == 500
        assert measure("lookup", "--lookups", "500", *popular)["lookups"] == 500
        expect(strom("bench", "put", "--popularity", "zipf", status=107), r"--popularity requires --keys")
        both = measure("mixed", "--keys", "1000", "--puts", "50", "--lookups", "100", "--seconds", "1")
        assert (both["puts"], both["lookups"]) == (50, 100) and both["lookup_p99_ms"] > 0, both
        late = measure("mixed", "--keys", "1000", "--puts", "50000", "--row-bytes", "4000", "--lookups", "1", "--seconds", "1")
        # All were due after a second. Puts that the writer could not take yet wait, too. A busy machine also delays the end.
        assert not full_scale() or late["put_max_ms"] > 900 * (late["seconds"] - 1), late
        measure("put", "bench.sums", "--sums", "--rows", "1000", "--keys", "10")
        assert sum(row["hits"] for row in strom.rows("bench.sums")) == 1000
        expect(strom("bench", "lookup", "--keys", "100000", status=1), r"row \d+ not found: the table must contain --keys rows")


@case()
def survives_a_restart_of_the_server(directory):
    """Rows that are written while the server is killed and started again have the last version."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", ["id INT", "n INT"], "--primary-key", "id", "--buckets", "2")
        with subprocess.Popen([BINARY, "upsert", "t", "--format", "json", "--server", f"localhost:{server.port}"],
                              stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as upsert:
            for i in range(3000):
                upsert.stdin.write(json.dumps({"id": i % 100, "n": i}) + "\n")
                if i % 1000 == 500:
                    upsert.stdin.flush()
                    server.wait_for(lambda: strom.rows("t"), "got no rows")
                    server.kill()
                    server.start()
            _, said = upsert.communicate(timeout=50)
            assert upsert.returncode == 0, said
        assert sorted(row["n"] for row in strom.rows("t")) == list(range(2900, 3000))
        kinds = [row["_change_type"] for row in strom.rows("t", "--changelog")]
        assert {kind: kinds.count(kind) for kind in set(kinds)} == {"insert": 100, "update_before": 2900, "update_after": 2900}
