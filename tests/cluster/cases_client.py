"""The command line against a server: tables, partitions, files of all types, and what it says when something is wrong."""
import csv
import io
import json
import os
import pathlib
import subprocess
import time

from cases_damage import flip_bit
from harness import case, expect
from server import BINARY, Server, free_port

TYPES = [("id", "BIGINT NOT NULL"), ("flag", "BOOLEAN"), ("tiny", "TINYINT"), ("small", "SMALLINT"), ("whole", "INT"),
         ("single", "FLOAT"), ("number", "DOUBLE"), ("price", "DECIMAL(20, 2)"), ("code", "CHAR(3)"), ("name", "STRING"),
         ("key", "BINARY(2)"), ("blob", "BYTES"), ("day", "DATE"), ("hour", "TIME(3)"), ("at", "TIMESTAMP(6)"),
         ("instant", "TIMESTAMP_LTZ(9)"), ("list", "ARRAY<INT>"), ("map", "MAP<STRING, DOUBLE>"), ("row", "ROW<x INT, y STRING>")]
ROW = {"id": 1, "flag": True, "tiny": -128, "small": 32767, "whole": -5, "single": 0.1, "number": 1e100,
       "price": "123456789012345678.90", "code": "abc", "name": "a \"quoted\", line\nbreak – ü", "key": "00ff", "blob": "",
       "day": "1969-12-31", "hour": "23:59:59.999", "at": "2024-02-29 12:00:00.000001", "instant": "2024-02-29 12:00:00.123456789Z",
       "list": [1, None, 3], "map": {"a": 0.5, "b": None}, "row": {"x": 1, "y": None}}
NULLS = {name: None for name, _ in TYPES} | {"id": 2}


class Strom:
    """Runs the command line against one server."""

    def __init__(self, server):
        self.server = server

    def __call__(self, *arguments, text=None, status=0):
        done = subprocess.run([BINARY, *arguments, "--server", f"localhost:{self.server.port}"], input=text or "", text=True,
                              capture_output=True, timeout=60)
        assert done.returncode == status, f"{arguments}: status {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout if status == 0 else done.stderr

    def rows(self, *arguments):
        return [json.loads(line) for line in self("scan", *arguments, "--output", "json").splitlines()]

    def create(self, table, columns, *arguments):
        self("table", "create", table, *(word for column in columns for word in ("--column", column)), *arguments)


def columns_of_all_types():
    return [f"{name} {kind}" for name, kind in TYPES]


@case()
def databases(directory):
    """Databases come, are described and changed, and go."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom("database", "create", "shop", "--comment", "all of it", "--set", "owner=me")
        strom("database", "create", "shop", "--if-not-exists")
        expect(strom("database", "create", "shop", status=1), r"^strom database create: .*shop.*exist")
        assert strom("database", "list").split() == ["fluss", "shop"]
        strom("database", "alter", "shop", "--comment", "new", "--set", "a=1", "--unset", "owner")
        info = json.loads(strom("database", "info", "shop", "--output", "json"))
        assert (info["comment"], info["properties"], info["tables"]) == ("new", {"a": "1"}, []), info
        expect(strom("database", "info", "shop"), r"comment +new", r"property +a=1")
        strom.create("shop.t", ["a INT"])
        expect(strom("database", "drop", "shop", status=1), r"still has tables")
        strom("database", "drop", "shop", "--cascade")
        strom("database", "drop", "shop", "--if-exists")
        assert json.loads(strom("database", "list", "--output", "json")) == ["fluss"]


@case()
def tables(directory):
    """A table is what was written on the command line; columns and properties can be added to it."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", columns_of_all_types(), "--buckets", "3", "--bucket-by", "id,name", "--comment", "all types",
                     "--set", "table.log.ttl=3d", "--set", "owner=me")
        info = json.loads(strom("table", "info", "t", "--output", "json"))
        assert [(c["name"], c["type"].replace("`", "")) for c in info["columns"]] == TYPES, info["columns"]
        assert (info["bucket_keys"], info["bucket_count"], info["comment"]) == (["id", "name"], 3, "all types"), info
        assert info["custom_properties"] == {"owner": "me"} and info["properties"]["table.log.ttl"] == "3d", info
        strom("table", "alter", "t", "--add-column", "more STRING COMMENT 'later'", "--set", "table.log.ttl=4d", "--unset", "owner")
        expect(strom("table", "info", "t"), r"more +STRING +later", r"table\.log\.ttl=4d", r"buckets +3 by id, name")
        assert strom("table", "list") == "t\n" == strom("table", "list", "fluss")
        expect(strom("table", "create", "u", "--column", "a VARCHOR", status=1), r"expected a type such as .* at 'VARCHOR'")
        strom("table", "drop", "t")
        expect(strom("table", "info", "t", status=1), r"^strom table info: .*fluss\.t")


@case()
def every_type_as_csv_and_json(directory):
    """Values of all types survive the way into a table and back, in each format of files and of logs."""
    with Server(directory).start() as server:
        strom = Strom(server)
        for log_format in ("ARROW", "INDEXED", "COMPACTED"):
            table = log_format.lower()
            strom.create(table, columns_of_all_types(), "--set", f"table.log.format={log_format}")
            strom("append", table, "--format", "json", text="".join(json.dumps(row) + "\n" for row in (ROW, NULLS)))
            assert sorted(strom.rows(table), key=lambda row: row["id"]) == [ROW, NULLS]
            text = strom("scan", table, "--output", "csv")
            cells = sorted(csv.DictReader(io.StringIO(text)), key=lambda row: row["id"])
            assert cells[0]["name"] == ROW["name"] and cells[0]["price"] == ROW["price"], cells[0]
            strom.create(f"{table}_2", columns_of_all_types())
            strom("append", f"{table}_2", "--format", "csv", text=text)
            assert sorted(strom.rows(f"{table}_2"), key=lambda row: row["id"]) == [ROW, NULLS]


@case()
def arrow_files(directory):
    """What a scan writes as an Arrow file or stream can be appended again."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", columns_of_all_types())
        strom("append", "t", "--format", "json", text=json.dumps(ROW) + "\n" + json.dumps(NULLS) + "\n")
        address = ["--server", f"localhost:{server.port}"]
        for number, output in enumerate(("arrow", "arrow-stream")):
            file = pathlib.Path(directory) / f"rows-{number}.arrow"
            with open(file, "wb") as out:
                subprocess.run([BINARY, "scan", "t", "--output", output, *address], stdout=out, check=True, timeout=30)
            strom.create(f"t{number}", columns_of_all_types())
            strom("append", f"t{number}", str(file))
            assert sorted(strom.rows(f"t{number}"), key=lambda row: row["id"]) == [ROW, NULLS]


@case()
def partitions(directory):
    """Partitions are made by hand or by the rows that need them, and chosen when reading."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", ["id INT", "region STRING", "day DATE"], "--partition-by", "region,day")
        strom("partition", "create", "t", "region=eu", "day=2024-01-01")
        expect(strom("partition", "create", "t", "region=eu", status=1), r"day")
        rows = [{"id": i, "region": region, "day": "2024-01-02"} for i, region in enumerate(("eu", "us", "us"))]
        strom("append", "t", "--format", "json", text="\n".join(map(json.dumps, rows)))
        assert sorted(strom("partition", "list", "t").split()) == [
            "region=eu/day=2024-01-01", "region=eu/day=2024-01-02", "region=us/day=2024-01-02"]
        assert len(strom("partition", "list", "t", "region=eu").split()) == 2
        assert sorted(row["id"] for row in strom.rows("t", "--partition", "region=us")) == [1, 2]
        expect(strom("scan", "t", "--partition", "country=us", status=1), r"country")
        expect(strom("table", "info", "t", "--buckets"), r"us\$2024-01-02 +0 +0 +2 +2")
        strom("partition", "drop", "t", "region=us", "day=2024-01-02")
        assert [row["id"] for row in strom.rows("t")] == [0]


@case()
def choice_of_rows(directory):
    """Columns, begin, end and number of rows are the caller's choice."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", ["id INT", "name STRING"], "--buckets", "1")
        strom("append", "t", "--format", "csv", text="id,name\n" + "".join(f"{i},n{i}\n" for i in range(10)))
        time.sleep(0.01)
        later = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + 1)) + "Z"
        assert strom.rows("t", "--columns", "name,id", "--limit", "2") == [{"name": "n0", "id": 0}, {"name": "n1", "id": 1}]
        assert [row["id"] for row in strom.rows("t", "--from", "7")] == [7, 8, 9]
        assert strom.rows("t", "--from", "latest") == [] == strom.rows("t", "--from", later)
        assert len(strom.rows("t", "--from", "2024-01-01")) == 10
        expect(strom("scan", "t", "--from", "yesterday", status=1), r"expected earliest, latest, an offset, or a time")
        expect(strom("scan", "t", "--columns", "id,nam", status=1), r"has no column 'nam'; valid columns: id, name")
        expect(strom("scan", "t", "--bucket", "1", status=1), r"buckets 0 to 0, found 1")
        assert strom("scan", "t", "--limit", "1") == "id  name\n--  ----\n 0  n0\n"


@case()
def rows_that_match(directory):
    """--where chooses rows; batches whose statistics rule them out are not even read."""
    def cities(*ids):
        return "id,city\n" + "".join(f"{i},{'Bern' if i % 2 else 'Berlin'}\n" for i in ids)

    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", ["id INT", "city STRING"], "--buckets", "1", "--set", "table.statistics.columns=id")
        for first in (0, 100, 200):
            strom("append", "t", "--format", "csv", text=cities(*range(first, first + 5)))
        found = strom.rows("t", "--where", "(id >= 103 OR id = 2) AND city LIKE 'Ber%' AND NOT id IN (200, 201)")
        assert [row["id"] for row in found] == [2, 103, 104, 202, 203, 204], found
        assert strom.rows("t", "--where", "id > 1", "--columns", "city", "--limit", "2") == [{"city": "Berlin"}, {"city": "Bern"}]
        assert strom("scan", "t", "--where", "city IS NULL") == "id  city\n--  ----\n"
        expect(strom("scan", "t", "--where", "id = x", status=1), r"^strom scan: --where: at character 6: expected INT, found 'x'$")

        with subprocess.Popen([BINARY, "scan", "t", "--follow", "--where", "id > 301", "--limit", "1", "--output", "json", "--server",
                               f"localhost:{server.port}"], stdout=subprocess.PIPE, text=True) as scan:
            strom("append", "t", "--format", "csv", text=cities(300, 301))
            strom("append", "t", "--format", "csv", text=cities(302, 303))
            assert json.loads(scan.stdout.readline())["id"] == 302
            assert scan.wait(30) == 0

        (log,) = pathlib.Path(server.options["data.dir"]).glob("fluss/t-*/log-0/*.log")
        flip_bit(log, 12 + int.from_bytes(log.read_bytes()[8:12], "little") - 1)  # the last byte of the first batch
        assert len(strom.rows("t", "--where", "id >= 100")) == 14
        expect(strom("scan", "t", status=1), r"failed to read bucket 0 of fluss\.t at offset 0")


@case()
def follows(directory):
    """A scan that follows prints rows as soon as they are appended."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", ["id INT"])
        with subprocess.Popen([BINARY, "scan", "t", "--follow", "--output", "json", "--limit", "3", "--server",
                               f"localhost:{server.port}"], stdout=subprocess.PIPE, text=True) as scan:
            for i in range(3):
                strom("append", "t", "--format", "json", text=json.dumps({"id": i}))
                assert json.loads(scan.stdout.readline()) == {"id": i}
            assert scan.wait(30) == 0


@case()
def bench_counts_what_it_did(directory):
    """Small loads of `strom bench`: rows and bytes are those that are in the table. How fast they were is not looked at."""
    with Server(directory).start() as server:
        strom = Strom(server)

        def measure(*arguments):
            return json.loads(strom("bench", *arguments, "--output", "json"))
        appended = measure("append", "b.t", "--bytes", "100kb", "--row-bytes", "100", "--batch", "10kb", "--buckets", "2")
        read = measure("scan", "b.t")
        assert appended["rows"] == read["rows"] == 1024, (appended, read)
        assert 50_000 < appended["bytes"] == read["bytes"] < 100_000, (appended, read)
        rows = strom.rows("b.t")
        assert sorted(row["number"] for row in rows) == list(range(1024)) and {len(row["text"]) for row in rows} == {92}
        late = measure("latency", "b.t", "--rate", "100", "--seconds", "1", "--readers", "2")
        assert late["rows"] == 2 * 100 and 0 < late["p50_ms"] <= late["p99_ms"] <= late["p99_99_ms"] <= late["max_ms"], late
        assert measure("scan", "b.t")["rows"] == 1024 + 300  # with those of the warm-up
        expect(strom("bench", "scan", "b.t"), r"^ *rows +bytes +seconds +rows_per_s +mb_per_s\n[- ]+\n *1324 ")
        strom.create("keyed", ["id INT"])
        expect(strom("bench", "append", "keyed", status=1), r"^strom bench append: .*")
        # Its readers don't wait for rows that can't come.
        strom.create("named", ["name STRING"])
        expect(strom("bench", "latency", "named", "--timeout", "1 h", status=1), r"^strom bench latency: .*")

        wide = ("append", "b.wide", "--bytes", "100kb", "--columns", "20", "--writers", "2", "--acks", "1")
        appended = measure(*wide, "--set", "table.log.arrow.compression.type=none")
        narrow = measure("scan", "b.wide", "--columns", "number", "--readers", "3")
        assert narrow["rows"] == 3 * appended["rows"] and narrow["bytes"] < appended["bytes"] / 2, (appended, narrow)
        assert len(strom.rows("b.wide")[0]) == 20


@case()
def bench_measures_servers(directory):
    """`strom bench` with many clients, many buckets and servers that start, and what --pid tells of their processes."""
    with Server(directory).start() as server:
        strom = Strom(server)

        def measure(*arguments):
            return json.loads(strom("bench", *arguments, "--output", "json", "--pid", str(server.process.pid)))
        found = measure("connections", "b.t", "--connections", "30", "--active", "10", "--seconds", "1")
        assert found["connections"] == 30 and found["rows"] == measure("scan", "b.t")["rows"] >= 10, found
        found = measure("connections", "b.counted", "--connections", "30", "--active", "10", "--rows-each", "7")
        assert found["rows"] == measure("scan", "b.counted")["rows"] == 70, found
        found = measure("buckets", "b.many", "--total", "25", "--buckets", "10")
        assert found["buckets"] == 25 and found["metadata_p50_ms"] > 0, found
        assert [measure("scan", f"b.many_{i}")["rows"] for i in range(3)] == [10, 10, 5]
        measure("put", "b.keyed", "--rows", "100")
        strom.create("b.empty", ["id INT"])
        expect(strom("bench", "recover", "b.empty", "--pid", str(server.process.pid), "--timeout", "2 s", status=1), "has no rows")
        server.kill()
        server.launch()
        for waited in (measure("start"), measure("recover", "b.t"), measure("recover", "b.keyed")):
            assert waited["seconds"] > 0 and waited["server_mb"] > 1 and waited["server_cpu_s"] >= 0, waited
        expect(strom("bench", "recover", "b.none", "--pid", str(server.process.pid), "--timeout", "2 s", status=1), "b.none")
        expect(strom("bench", "scan", "b.t", "--pid", "999999999", status=1), "--pid 999999999: no such process")


@case()
def takes_the_server_that_is_named(directory):
    """--server counts more than the variable STROM_SERVER, which counts when there is none."""
    with Server(directory).start() as server:
        here = f"localhost:{server.port}"
        for variable, option in ((here, []), ("localhost:1", ["--server", here])):
            done = subprocess.run([BINARY, "database", "list", *option], env={**os.environ, "STROM_SERVER": variable}, text=True,
                                  capture_output=True, timeout=60, check=True)
            assert "fluss" in done.stdout, done


@case()
def says_what_is_wrong(directory):
    """One line on standard error: which command, what was found, where, and what to do."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", ["id INT NOT NULL", "name STRING"])
        said = strom("append", "t", "--format", "csv", text="id,name\n1,a\n2,b\nx,c\n4,d\n", status=1)
        expect(said, r"^strom append: .*line 4: column id: expected INT NOT NULL, found 'x'\. The 2 rows before it were appended\n$")
        assert len(strom.rows("t")) == 2
        expect(strom("append", "t", "--format", "csv", text="id,color\n", status=1), r"no column 'color'; valid columns: id, name")
        expect(strom("append", "t", "--format", "json", text='{"name": "a"}', status=1), r"line 1: column id: expected INT NOT NULL")
        expect(strom("append", "t", str(pathlib.Path(directory) / "absent.csv"), status=1), r"failed to read .*absent\.csv")
        expect(strom("append", "t", status=1), r"specify --format csv, tsv, json, parquet or arrow")
        expect(strom("append", "nowhere", "--format", "csv", status=1), r"fluss\.nowhere")
        expect(strom("scan", "nowhere.t", status=1), r"nowhere\.t")
        server.stop()
        expect(strom("table", "list", status=1), rf"failed to connect to any server at localhost:{server.port}.* --server or \$STROM_SERVER")
    done = subprocess.run([BINARY, "table", "list"], capture_output=True, text=True, timeout=30, check=False,
                          env={"STROM_SERVER": f"localhost:{free_port()},nonsense:port"})
    assert done.returncode == 1, done
    expect(done.stderr, r"--server: expected host:port, found 'nonsense:port'")


@case()
def survives_a_restart_of_the_server(directory):
    """An append that runs while the server is killed and started again writes each row once."""
    with Server(directory).start() as server:
        strom = Strom(server)
        strom.create("t", ["id INT"], "--buckets", "2")
        with subprocess.Popen([BINARY, "append", "t", "--format", "json", "--server", f"localhost:{server.port}"],
                              stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as append:
            for i in range(3000):
                append.stdin.write(json.dumps({"id": i}) + "\n")
                if i % 1000 == 500:
                    append.stdin.flush()
                    server.wait_for(lambda: strom.rows("t"), "got no rows")
                    server.kill()
                    server.start()
            _, said = append.communicate(timeout=50)
            assert append.returncode == 0, said
        assert sorted(row["id"] for row in strom.rows("t")) == list(range(3000))
