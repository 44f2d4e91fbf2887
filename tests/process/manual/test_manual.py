"""Runs the manual's examples as a reader would, and compares their output. Each test follows pages that build on each other."""

import contextlib
import json
import re
import resource
import shutil
import sys

import psycopg
import pytest

from cli import scan, strom, write
from cluster import Cluster
from flight_endpoint import flight
from harness import poll
from http_api import ANY_PORT
from json_tool import tool_output
from kafka_broker import SMALL_JVM
from kafka_fixtures import with_kafka_listener
from manual import examples, matches
from manual_site import connect, follows, install_kafka_tools
from mysql_servers import Site, SourceServer
from postgres import Database, Postgres
from role_cluster import RoleCluster
from server import ROOT, free_port
from sql_engines import SqlEngine
from status_api import await_green
from stores import Store
from terminal import Terminal

OPEN_ACLS = {"authorizer.enabled": "true", "super.users": "User:ANONYMOUS"}
SOURCE_TABLES = [
    "CREATE TABLE customers (name VARCHAR(20) PRIMARY KEY)",
    "CREATE TABLE orders (id INT PRIMARY KEY, customer VARCHAR(20))",
    "INSERT INTO orders VALUES (1, 'Ada'), (2, 'Grace')",
]
ORDERS = [{"id": 1, "customer": "Ada"}, {"id": 2, "customer": "Grace"}]
PASSWORD = "password-of-the-source"


def use_python(reader, tools):
    environment = tool_output(ROOT / "tools/python_env", ROOT / "tests" / tools / "requirements.txt")
    reader.runners["python"] = lambda code: reader.execute(f"{environment}/bin/python", "-uc", code)


def use_pyfluss(reader):
    python = tool_output(ROOT / "tests/compat/python/interpreter")
    # The threads of pyfluss can abort an interpreter that is shutting down.
    reader.runners["python"] = lambda code: reader.execute(python, "-uc", code + "import os; os._exit(0)")


def as_text(rows):
    return "".join("  ".join(map(str, row)) + "\n" for row in rows)


def ask(target, *arguments):
    return json.loads(strom(target, *arguments, "--output", "json"))


def rows_by_id(target, table):
    return sorted(scan(target, table), key=lambda row: row["id"])


def create_orders(target, table, *flags):
    strom(target, "table", "create", table, "--column", "id BIGINT", "--column", "customer STRING", "--primary-key", "id", *flags)
    write(target, "upsert", table, ORDERS)


def create_trips(reader):
    [trips] = [example for example in examples("docs/reference/command-line.md") if "create trips" in example.code]
    reader.shell(trips.code)


@follows("getting-started", "guides/tables", "guides/serve-lookups")
def test_tables_and_lookups(reader, standalone):
    standalone.start()
    use_pyfluss(reader)
    reader.run()


@follows("guides/build-a-lakehouse", "guides/loading-files", "reference/lakehouse")
def test_the_shell_examples_leave_a_lake_that_other_engines_read(reader, standalone):
    standalone.start()
    use_python(reader, "support/lake/iceberg_tools")
    with SqlEngine("duckdb") as duckdb:
        reader.runners["sql"] = lambda code: as_text(row.values() for row in duckdb.rows(code))
        reader.run(until="pypaimon")
        # Other engines also read the table after its upgrade to format version 3.
        strom(standalone, "lake", "sync", "shipments")
        again = {example.language: reader.adapt(example.code) for example in examples("docs/guides/build-a-lakehouse.md")}
        for language in ("sql", "python"):
            rows = re.findall(r"(\d).*?(delivered|packed)", reader.runners[language](again[language]))
            assert rows == [("1", "delivered"), ("2", "packed"), ("3", "packed")]
    standalone.stop()
    use_python(reader, "support/lake/paimon_tools")
    reader.run()


@follows("reference/postgres")
def test_psql_reads_the_port(reader, standalone):
    reader.replacements[":5433"] = f":{(port := free_port())}"
    standalone.with_options({"strom.postgres.listen": f"localhost:{port}"}).start()
    reader.run()


@follows("operations/object-stores")
def test_the_doctor_checks_a_directory_and_leaves_it_empty(reader):
    reader.run()
    assert list((reader.directory / "remote").iterdir()) == []


@follows("guides/build-a-dashboard")
def test_the_dashboard_has_its_view(reader, standalone):
    reader.replacements[":5433"] = f":{(port := free_port())}"
    reader.replacements["-p 5433"] = f"-p {port}"
    standalone.with_options({"strom.postgres.listen": f"localhost:{port}"}).start()
    strom(standalone, "demo", "--history", "2000", "--rows", "0")
    reader.run()


@follows("guides/add-buckets")
def test_a_table_gets_more_buckets_and_keeps_its_name(reader, standalone):
    standalone.start()
    reader.run()
    assert {row["__bucket"] for row in scan(standalone, "shop.orders", "--changelog", "--metadata")} == set(range(16))


@follows("guides/correct-and-erase")
def test_rows_are_corrected_and_erased(reader, standalone):
    standalone.start()
    reader.run()
    assert scan(standalone, "customers") == [{"id": 2, "email": "grace@example.com", "plan": "team"}]


@follows("getting-started", "reference/sql", "guides/use-sql", "guides/clients")
def test_clients_use_the_first_table(reader, standalone):
    standalone.start()
    reader.run(until="$ strom sql")
    session = reader.pending.pop(0).code.removeprefix("$ strom sql\n")
    with Terminal(standalone, reader.directory) as terminal:
        terminal.clear()
        typed = "\r".join(line.strip() for line in session.removeprefix("strom>").partition(";")[0].splitlines())
        screen = "\n".join(terminal.submit(f"{typed};"))
    assert matches(session, screen), screen

    use_python(reader, "support/sql/sql_clients")
    with flight(standalone, "--write") as endpoint:
        reader.replacements["grpc://127.0.0.1:32010"] = endpoint.uri
        # The page's connection must take a data frame above the driver's default limit.
        wide = "pandas.DataFrame({'s': ['x' * 1000] * 20000}).to_sql('wide', connection, index=False)"
        reader.replacements["print(large.rows())"] = f"print(large.rows()); assert {wide} == 20000"
        reader.run(until="import fluss")
    assert [row["id"] for row in scan(standalone, "large_orders")] == [2]
    assert {row["status"]: row["total"] for row in scan(standalone, "revenue")} == {"paid": "9.50", "placed": "20.00"}
    assert "<td>9.50</td>" in (reader.directory / "revenue.html").read_text()

    def run_java(code):
        (reader.directory / "Append.java").write_text(code)
        sources = ROOT / "tests/compat/java/src"
        class_path = tool_output(ROOT / "tools/java_program", "1.0.0", sources / "main", sources / "client-1.0.0")
        return reader.execute("java", *SMALL_JVM, "--add-opens=java.base/java.nio=ALL-UNNAMED", "-cp", class_path, "Append.java")

    use_pyfluss(reader)
    reader.runners["java"] = run_java
    reader.run()
    assert scan(standalone, "temperatures") == [{"sensor": "roof", "celsius": 21.5}, {"sensor": "attic", "celsius": 25}]
    assert scan(standalone, "by_sensor", "--where", "sensor = 'cellar'") == [{"sensor": "cellar", "celsius": 9}]


@follows("reference/command-line", "reference/http-api", "reference/table-options")
def test_the_command_line_and_http(reader, standalone):
    standalone.with_options({"strom.http.writes": "true"}).start()
    reader.run()


@follows("guides/replace-kafka", "getting-started", "reference/kafka")
def test_topics_and_the_schema_registry(reader, standalone, make_server):
    install_kafka_tools(reader)
    old = f"localhost:{free_port()}"
    make_server({"strom.registry.listen": old}).start()
    reader.execute("curl", "--fail", f"{old}/subjects/orders-value/versions", "--json", json.dumps({"schema": '"long"'}))
    reader.variables["OLD"] = reader.replacements["https://registry.example.com"] = f"http://{old}"
    standalone.with_options({"strom.registry.listen": reader.adapt("localhost:8081")}).start()
    reader.run(until="strom acl")
    # With ACLs, the registry would require a login.
    connect(reader, with_kafka_listener(make_server(OPEN_ACLS)).start())
    reader.run(until="compatibility")
    connect(reader, standalone)
    reader.run(until="IMPORT")
    # An import needs an empty registry.
    standalone.stop()
    standalone.with_options({"data.dir": reader.directory / "empty"}).start()
    reader.run()
    assert json.loads(reader.execute("curl", reader.adapt("localhost:8081/schemas/ids/1")))["schema"] == '"long"'


def use_source(reader, port):
    (reader.directory / "shop.password").touch(0o600)
    (reader.directory / "shop.password").write_text(PASSWORD)
    reader.replacements["@db.example.com/"] = f"@127.0.0.1:{port}/"
    reader.replacements |= dict.fromkeys(["'…'", "'...'"], f"'{PASSWORD}'")


@follows("guides/mirror-a-database")
def test_ingest_from_postgres(reader, standalone):
    standalone.start()
    with Postgres() as postgres:
        del postgres.settings["wal_level"]
        postgres.start().administer("DROP ROLE strom", "CREATE DATABASE shop")
        shop = Database(postgres, "shop")
        use_source(reader, postgres.port)
        reader.runners["sql"] = lambda code: as_text(shop.administer(*code.splitlines()))
        reader.run(until="strom ingest create")
        postgres.stop()
        postgres.start()
        reader.run(until="ADD COLUMN")
        assert rows_by_id(standalone, "shop.orders") == ORDERS
        reader.run()
        assert not shop.administer("SELECT slot_name FROM pg_replication_slots")


@follows("reference/ingest")
def test_ingest_from_mariadb_and_topics(reader, standalone):
    standalone.with_options({"strom.registry.listen": reader.adapt("localhost:8081")}).start()
    with SourceServer(reader.directory, "mariadb") as source:
        shop = Site(standalone, source.start(), "shop")
        shop.execute("DROP USER strom", *SOURCE_TABLES)
        use_source(reader, source.port)
        reader.runners["sql"] = lambda code: as_text(shop.execute(*code.splitlines()))
        reader.run()
        shop.sync()
        assert rows_by_id(standalone, "shop.orders") == ORDERS


@follows("operations/remote-storage", "operations/storage")
def test_tables_on_s3(reader, minio, standalone):
    reader.variables |= minio.environment()
    standalone.with_options(minio.options()).start()
    create_trips(reader)
    reader.runners["python"] = lambda code: reader.execute(sys.executable, "-c", code)
    reader.run()
    for table in ("events", "kafka.clicks"):
        assert re.search(r"table\.storage\W+object", strom(standalone, "table", "info", table))


@follows("operations/troubleshooting")
def test_a_dump_and_the_plan_for_a_lake_that_was_rolled_back(reader, standalone):
    warehouse, copy = reader.directory / "strom-data/remote.data/warehouse", reader.directory / "copy"
    create_orders(standalone.start(), "orders", "--set", "table.datalake.enabled=true")
    strom(standalone, "lake", "sync", "orders")
    standalone.stop()
    shutil.copytree(warehouse, copy)
    write(standalone.start(), "upsert", "orders", [{"id": 3, "customer": "Edsger"}])
    strom(standalone, "lake", "sync", "orders")
    standalone.stop()
    shutil.rmtree(warehouse)
    copy.rename(warehouse)
    standalone.start()
    create_trips(reader)
    reader.run()


@follows("operations/tls")
def test_certificates(reader):
    reader.shell("keytool -genkeypair -keyalg EC -dname CN=strom -storetype JKS -keystore server.jks -storepass secret "
                 "-keypass secret")
    # A reader types the password at the prompts.
    reader.replacements["-importkeystore"] = "-importkeystore -srcstorepass secret -deststorepass secret"
    reader.replacements["-nodes"] = "-nodes -passin pass:secret"
    reader.run()
    reader.shell("openssl verify -CAfile secrets/ca.crt -verify_hostname strom-1.example.com secrets/tls.crt")
    reader.shell("openssl verify -CAfile secrets/ca.crt -verify_hostname strom-2.example.com secrets/tls.crt")
    assert reader.shell("openssl x509 -in server.pem -noout -pubkey") == reader.shell("openssl pkey -in server.pem -pubout")


@pytest.fixture
def local_cluster(reader):
    """The cluster that the examples start in ./cluster, with the default options but on free ports."""
    with contextlib.ExitStack() as stack:
        cluster = stack.push(Cluster(reader.directory))
        cluster.options = {"server.data-disk.write-limit-ratio": "1", **ANY_PORT}
        reader.replacements["web console: http://localhost:9249"] = "web console: http://…"
        flags = " ".join(f"-D {key}={value}" for key, value in cluster.options.items())
        reader.replacements["cluster start 3 ./cluster"] = f"cluster start 3 ./cluster --port {cluster.port} {flags}"
        yield cluster


@follows("reference/consumer-groups")
def test_consumer_groups(reader, local_cluster):
    connect(reader, local_cluster)
    local_cluster.start()
    create_trips(reader)
    reader.run()


@follows("operations/monitoring")
def test_monitoring(reader, standalone, local_cluster):
    standalone.limits[resource.RLIMIT_NOFILE] = 1024
    port = free_port()
    create_orders(standalone.with_options({"strom.postgres.listen": f"127.0.0.1:{port}"}).start(), "orders")
    reader.run(until="strom statement list")
    with contextlib.closing(psycopg.connect(f"host=127.0.0.1 port={port} dbname=fluss user=ada gssencmode=disable")) as session:
        session.pgconn.send_query(b"SELECT count(*) FROM orders, range(1000000000000000)")
        poll(lambda: "active" in strom(standalone, "statement", "list"), "the statement has not started")
        reader.replacements["1804289383"] = session.info.backend_pid
        reader.run(until="strom cluster start")
        assert "cancel" in session.pgconn.get_result().get_error_message()
    connect(reader, local_cluster)
    reader.run()


@follows("operations/backup", "reference/backup")
def test_backup_and_restore(reader, standalone, local_cluster, make_server):
    home = reader.directory
    standalone.with_options({"remote.data.dir": home / "remote", "strom.backup.dir": home / "backup"})
    (home / "server.yaml").write_text("".join(f"{key}: {value}\n" for key, value in standalone.options.items() if value))
    new = make_server({"remote.data.dir": home / "new-remote"})
    (home / "new.yaml").write_text("".join(f"{key}: {value}\n" for key, value in new.options.items() if value))
    create_orders(standalone.start(), "trips")
    reader.run(until="strom cluster restore --config")
    assert rows_by_id(standalone, "trips_old") == rows_by_id(new.start(), "trips") == ORDERS
    strom(standalone, "table", "drop", "trips_old", "--purge")
    strom(standalone, "backup", "now")
    standalone.stop()
    shutil.rmtree(home / "strom-data")
    reader.run(until="strom scan")
    assert rows_by_id(standalone.start(), "trips") == ORDERS
    reader.run(until="--metadata-only")

    connect(reader, local_cluster)
    local_cluster.options["strom.backup.dir"] = home / "cluster-backup"
    local_cluster.start()
    create_orders(local_cluster, "trips")
    strom(local_cluster, "backup", "now")
    local_cluster.stop()
    reader.run()
    assert rows_by_id(local_cluster, "trips") == ORDERS
    strom(standalone, "table", "create", "exported", "--from", home / "trips.arrow")
    assert rows_by_id(standalone, "exported") == ORDERS


@follows("operations/deployment")
def test_a_local_cluster_scaling_and_zones(reader, local_cluster, tmp_path):
    connect(reader, local_cluster)
    reader.run(until="strom cluster config")
    local_cluster.start()
    reader.run(until="strom cluster rebalance")
    local_cluster.stop()

    (tmp_path / "store").mkdir()
    with Store(tmp_path / "store") as store, RoleCluster(tmp_path / "zones", store) as cluster:
        racks = [{"tablet-server.rack": f"eu-west-1{zone}"} for zone in "abcab"]
        first, *added = [cluster.tablet(server_id).with_options(rack) for server_id, rack in enumerate(racks)]
        cluster.start(cluster.coordinator)
        cluster.start(first)
        connect(reader, cluster)
        strom(cluster, "database", "create", "sales")
        create_orders(cluster, "sales.orders", "--buckets", 5)
        cluster.start(*added)
        poll(lambda: len(ask(cluster, "cluster", "status")["tablet_servers"]) == 5, "a server has not joined")
        await_green(cluster)
        reader.run()
        assert rows_by_id(cluster, "sales.orders") == ORDERS
        buckets = ask(cluster, "table", "info", "sales.orders", "--buckets")
        assert [sorted(bucket["replicas"]) for bucket in buckets] == [[0, 1, 2]] * 5
        assert [bucket["leader"] for bucket in ask(cluster, "table", "info", "events", "--buckets")] == [1]


def test_user_pages_link_only_to_packaged_files():
    packaged = {ROOT / "README.md", ROOT / "LICENSE", *(ROOT / "docs").rglob("*")}
    dead = [
        f"{page.relative_to(ROOT)}: {target}"
        for page in sorted(packaged)
        if page.suffix == ".md"
        for target in re.findall(r"\]\(([^)#\s]+)", page.read_text())
        if "://" not in target and (page.parent / target).resolve() not in packaged
    ]
    assert not dead
