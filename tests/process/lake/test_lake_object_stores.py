"""Both lakes on Azurite and fake-gcs-server, and on simulated OSS, COS and OBS."""

import json
import subprocess

import psycopg
import pytest

import partitioned
import sql
from cli import failure, strom, write
from flight_endpoint import FLIGHT_CLIENT, flight
from harness import poll
from http_api import Api
from identity_mocks import AlibabaSts
from json_tool import JsonTool, tool_output
from lake import FORMATS, TierWorker, create_lake_table, sync
from object_lakes import ObjectLake, ObjectTable, engines, flags, secrets_of  # noqa: F401 (registers the fixture)
from ports import free_port
from rest_catalogs import TOOLS, store_at
from restoring import restore, wait_until_green
from server import ROOT
from simulated_store import ACCESS_KEY, SECRET_KEY

CREATE = ["table", "create", "t", "--column", "k INT", "--set", "table.datalake.enabled=true"]


def full(*values):
    return pytest.param(*values, marks=pytest.mark.full)


def read_by_path(site, table):
    """Returns a program for pyiceberg that needs no server."""
    store = site.store
    options = {
        "azurite": lambda: {"adls.connection-string": store.connection_string()},
        "fake-gcs": lambda: {"gcs.service.host": store.endpoint, "gcs.oauth2.token": "any",
                             "gcs.oauth2.token-expires-at": "4102444800000"},
        "oss": lambda: {"s3.endpoint": store.endpoint, "s3.region": store.dialect.region, "s3.force-virtual-addressing": "false",
                        "s3.access-key-id": ACCESS_KEY, "s3.secret-access-key": SECRET_KEY},
    }[store.name]()
    version = store.read(f"{table.prefix}metadata/version-hint.text").decode()
    file = store.root(f"{table.prefix}metadata/v{version}.metadata.json")
    return f"from pyiceberg.table import StaticTable\nrows = StaticTable.from_metadata({file!r}, {options!r}).scan().to_arrow()"


@pytest.mark.parametrize(("name", "keyed"), [
    ("azurite", True), ("fake-gcs", False), full("azurite", False), full("fake-gcs", True),
    full("oss", True), full("cos", True), full("obs", False),
])
def test_a_lake_is_tiered_queried_restored_and_read_by_other_engines(make_server, make_store, engines, tmp_path, name, keyed):  # noqa: F811
    site = ObjectLake(make_server, make_store(name))
    site.server.start()
    paimon, iceberg = tables = [ObjectTable(site, lake_format, keyed).populate() for lake_format in FORMATS]
    for table in tables:
        table.check()
    strom(site.server, "backup", "now")
    site.lose_server()

    restore(site.server)
    site.server.start()
    for table in tables:
        table.check()
        table.change().sync().check()
    if name not in ("cos", "obs"):
        iceberg.expect(engines("pyiceberg").rows(site.snippet(iceberg.name, "pyiceberg")))
        iceberg.expect(engines("pyiceberg").rows(read_by_path(site, iceberg)))
    # pypaimon reads neither Azure nor another endpoint of Google's API, and Paimon's paths are relative.
    paimon.expect(engines("paimon").ask("read", site.download(paimon.prefix, tmp_path / "downloaded")))
    wait_until_green(site.server)


@pytest.mark.full
def test_duckdb_runs_its_snippet(make_server, emulator, engines):  # noqa: F811
    site = ObjectLake(make_server, emulator)
    site.server.start()
    table = ObjectTable(site, "iceberg", True).change().sync().change().sync()
    table.expect(engines("duckdb").rows(site.snippet(table.name, "duckdb")))


@pytest.mark.full
def test_every_reader_and_worker_reaches_the_store_and_nobody_learns_its_key(make_server, azurite, tmp_path):
    """The warehouse alone is on Azure, under pyiceberg's name for the login."""
    login = {f"datalake.{name}.adls.connection-string": azurite.connection_string() for name in FORMATS}
    warehouses = {f"datalake.{name}.warehouse": azurite.root("root/warehouse") for name in FORMATS}
    port = free_port()
    options = {"strom.lake.tiering": "external", "strom.postgres.listen": f"127.0.0.1:{port}"}
    site = ObjectLake(make_server, azurite, options | login | warehouses)
    for key in (*azurite.options(), "strom.backup.dir"):
        del site.server.options[key]
    site.server.start()
    with TierWorker(site.server, tmp_path / "tier.log", login):
        tables = [ObjectTable(site, lake_format, True).populate() for lake_format in FORMATS]
    for table in tables:
        table.check()
        query = f"SELECT count(DISTINCT k) FROM {table.name}"
        assert Api(site.server).sql(query)[1]["rows"] == [["3"]]
        with psycopg.connect(host="127.0.0.1", port=port, user="strom", dbname="fluss") as connection:
            assert connection.execute(query).fetchall() == [(3,)]
        with flight(site.server, *site.login) as endpoint:
            assert json.loads(subprocess.check_output([sql.client_python(), "-c", FLIGHT_CLIENT, endpoint.uri, query])) == [[3]]
        assert "fs.azure.account.key" in failure(site.server, "scan", table.name)
        assert "needs no repair" in strom(site.server, "lake", "repair", table.name, *site.login)
        shown = strom(site.server, "table", "info", table.name) + strom(site.server, "lake", "status", table.name)
        assert azurite.endpoint in shown and azurite.key not in shown + site.server.text()
    site.server.stop()
    assert not [key for key in azurite.objects() if azurite.key.encode() in azurite.read(key)]


@pytest.mark.full
def test_queries_cache_the_files(make_server, make_store):
    site = ObjectLake(make_server, make_store("oss"))
    site.server.start()
    for lake_format in FORMATS:
        table = ObjectTable(site, lake_format, False).populate()
        table.check()
        for key in [key for key in site.store.objects(table.prefix) if key.endswith(".parquet")]:
            site.store.delete(key)
        table.check()
        assert ".parquet" in failure(site.server, "scan", table.name, *site.login)


@pytest.mark.parametrize("spelling", [full("abfs://{}@{}.dfs.core.windows.net/{}"), "abfs://{}@{}.blob.core.windows.net/{}"])
def test_another_spelling_of_the_warehouse_loses_no_file(make_server, azurite, engines, spelling):  # noqa: F811
    warehouse = spelling.format(azurite.bucket, azurite.account, "root/warehouse")
    site = ObjectLake(make_server, azurite, {"datalake.iceberg.warehouse": warehouse})
    site.server.start()
    table = ObjectTable(site, "iceberg", False).populate()
    [first_list] = azurite.objects(f"{table.prefix}metadata/snap-")
    metadata = json.loads(azurite.read(f"{table.prefix}metadata/v1.metadata.json"))
    assert metadata["location"] == f"{warehouse}/fluss/{table.name}"
    site.server.stop()
    site.server.with_options({"datalake.iceberg.warehouse": azurite.root("root/warehouse")}).start()
    table.sync().change().sync().change().sync().check()
    assert first_list not in azurite.objects(table.prefix)
    table.expect(engines("pyiceberg").rows(site.snippet(table.name, "pyiceberg")))


@pytest.mark.full
def test_a_backup_copy_takes_the_lakes_to_another_cloud(make_server, azurite, fake_gcs, engines):  # noqa: F811
    old, new = ObjectLake(make_server, azurite), ObjectLake(make_server, fake_gcs)
    old.server.start()
    tables = [ObjectTable(old, lake_format, True).populate() for lake_format in FORMATS]
    strom(old.server, "backup", "copy", fake_gcs.root("vault"), *flags(azurite.access_options() | fake_gcs.access_options()))
    old.lose_server()
    azurite.delete_bucket()
    fake_gcs.write("root/.strom-probe-0123456789abcdef", b"left by a restore that was killed")
    restore(new.server, "--from", fake_gcs.root("vault"))
    new.server.start()
    for table in tables:
        table.site = new
        table.change().sync().check()
    tables[1].expect(engines("pyiceberg").rows(new.snippet(tables[1].name, "pyiceberg")))


@pytest.mark.full
def test_a_lost_lake_file_is_repaired_and_a_dropped_table_makes_room(make_server, emulator):
    site = ObjectLake(make_server, emulator)
    site.server.start()
    for lake_format in FORMATS:
        table = ObjectTable(site, lake_format, True).change().sync()
        for key in [key for key in emulator.objects(table.prefix) if key.endswith(".parquet")]:
            emulator.delete(key)
        assert json.loads(strom(site.server, "lake", "repair", table.name, "--yes", "--output", "json", *site.login))["needed"]
        table.change().sync().check()
        strom(site.server, "table", "drop", table.name)
        ObjectTable(site, lake_format, True).change("b").sync().check()


@pytest.mark.full
def test_a_purge_deletes_the_directories_on_azure(make_server, azurite):
    """Azurite has no hierarchical namespace, so Hadoop's markers stand in for its directories."""
    site = ObjectLake(make_server, azurite)
    site.server.start()
    for lake_format in FORMATS:
        table = ObjectTable(site, lake_format, False).change().sync()
        directory = table.prefix.removesuffix("/")
        azurite.request("PUT", directory, headers={"x-ms-blob-type": "BlockBlob", "x-ms-meta-hdi_isfolder": "true"}).expect(201)
        strom(site.server, "table", "drop", table.name, "--purge")
        poll(lambda directory=directory: not azurite.objects(directory), "objects are left", 90, 0.2)


@pytest.mark.full
def test_an_expired_partition_is_looked_up_in_the_lake(make_server, emulator):
    server = make_server(emulator.options() | {"auto-partition.check.interval": "20ms"}).start()
    retention, day = "table.auto-partition.num-retention", partitioned.days_ago(10)
    properties = {"table.auto-partition.enabled": "true", retention: 30, "table.datalake.historical-partition.enabled": "true"}
    partitioned.create(server, "t", *partitioned.KEYED, properties=partitioned.LAKE | properties)
    rows = partitioned.rows_of(day, range(5))
    partitioned.write(server, "upsert", "t", rows)
    sync(server, "t")
    partitioned.alter(server, "t", retention, 3)
    partitioned.await_dropped(server, "t", day)
    assert partitioned.lookup(server, "t", rows) == rows


def test_file_catalogs_are_refused_where_the_condition_is_ignored(make_server, make_store):
    store = make_store("oss", versioning=True)
    server = make_server(store.options()).start()
    for lake_format in FORMATS:
        message = failure(server, *CREATE, "--set", f"table.datalake.format={lake_format}")
        assert "ignores conditional writes" in message and "use an Iceberg REST catalog" in message
    assert not store.objects("root/warehouse")


@pytest.mark.full
def test_a_query_without_keys_uses_the_servers_tokens_on_oss(make_server, make_store):
    store = make_store("oss")
    with AlibabaSts(store) as sts:
        site = ObjectLake(make_server, store, sts.start().options())
        site.login = []
        site.server.start()
        ObjectTable(site, "iceberg", False).populate().check()
        assert store.temporary_keys


@pytest.mark.full
def test_a_query_without_keys_uses_the_readers_token_on_azure(make_server, make_store, entra_id):
    store = make_store("azurite", oauth=True)
    reader = {"strom.azure.reader.client-id": "reader", "strom.azure.reader.client-secret": entra_id.secret_of("reader")}
    site = ObjectLake(make_server, store, reader | {"fs.azure.account.oauth2.client.endpoint": entra_id.token_url()})
    site.server.start()
    ObjectTable(site, "paimon", False).populate().check("-D", f"strom.s3.ca-file={store.ca_file}")
    assert set(entra_id.issued.values()) == {"reader"}


@pytest.fixture(scope="module")
def catalog_tool():
    python = f"{tool_output(ROOT / 'tools/python_env', TOOLS / 'requirements.txt')}/bin/python"
    with JsonTool("the catalog tool", ["env", "AWS_EC2_METADATA_DISABLED=true", python, TOOLS / "catalog_tool.py"]) as tool:
        yield tool


def rest_options(tool, store, vended):
    """Starts a mock of Polaris that vends these options, and returns the server's options for it."""
    address = tool.send({"op": "start", "flavor": "polaris", "store": store_at(store.endpoint), "identities": {}})
    tool.send({"op": "set", "uri": address["uri"], "vended": vended})
    options = address | {"type": "rest", "token": "personal-token", "strom.base-location": store.root("lake")}
    return {"datalake.format": "iceberg"} | {f"datalake.iceberg.{key}": value for key, value in options.items()}


@pytest.mark.full
@pytest.mark.parametrize("name", ["azurite", "fake-gcs", "oss"])
def test_a_rest_catalog_vends_the_only_credentials(make_server, make_store, catalog_tool, name):
    """This OSS has no conditional writes."""
    store = make_store(name, **({"versioning": True} if name == "oss" else {}))
    vended = {
        "azurite": lambda: {f"adls.sas-token.{store.account}.dfs.core.windows.net": store.sas_token()},
        "fake-gcs": lambda: {"gcs.oauth2.token": "vended", "gcs.oauth2.token-expires-at": "4102444800000"},
        "oss": lambda: {"client.access-key-id": ACCESS_KEY, "client.access-key-secret": SECRET_KEY},
    }[name]()
    address = {key: value for key, value in store.access_options().items() if key not in secrets_of(store) and "auth" not in key}
    server = make_server(address | rest_options(catalog_tool, store, vended)).start()
    create_lake_table(server, "t", ["k INT", "p STRING"], "--partition-by", "p")
    write(server, "append", "t", [{"k": 1, "p": "a"}])
    sync(server, "t")
    strom(server, "partition", "drop", "t", "p=a")
    assert sql.values(server, "FROM t", "-D", "datalake.iceberg.token=personal-token") == [(1, "a")]
    assert [key for key in store.objects("lake/") if key.endswith(".parquet")]


@pytest.mark.full
def test_a_rest_catalog_cannot_redirect_the_servers_own_token(make_server, make_store, catalog_tool):
    own, other = make_store("fake-gcs"), make_store("fake-gcs")
    login = {"fs.gs.storage.root.url": own.endpoint, "strom.gs.access-token": "own-token"}
    server = make_server(login | rest_options(catalog_tool, own, {"gcs.service.host": other.endpoint})).start()
    create_lake_table(server, "t", ["k INT"])
    write(server, "append", "t", [{"k": 1}])
    sync(server, "t")
    assert own.objects("lake/") and not other.objects()
