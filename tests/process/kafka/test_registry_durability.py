"""Schemas survive crashes, failovers, moves and restores, and an ID never comes to mean another schema."""

import concurrent.futures
import shutil

import pytest

from cli import strom
from harness import find, poll
from registry_api import REGISTRY, Registry, record
from restoring import ON_DEMAND, refused_restore, restore, storage, wait_until_green
from role_cluster import RoleCluster
from server import command
from status_api import health_issues
from stores import Store


def fill(registry, name):
    """Returns the highest ID, which no schema has any more."""
    registry.register("shared", record(name))
    registry.register(name, '["null", "Row"]', references=[{"name": "Row", "subject": "shared", "version": -1}])
    registry.ok("DELETE", f"/subjects/{name}")
    registry.ok("PUT", "/config", {"compatibility": "FULL" if name == "early" else "FORWARD"})
    erased = registry.register("erased", record(f"erased_{name}"))
    registry.erase("erased")
    return erased


@pytest.mark.parametrize("loss", ["nothing", "moved", "since the checkpoint", "all metadata"])
def test_schemas_survive(make_server, tmp_path, loss):
    backup = loss == "since the checkpoint"
    server = make_server(REGISTRY | ON_DEMAND | storage(tmp_path, backup)).start()
    data, registry = server.directory / "data", Registry(server)
    strom(server, "database", "create", "described")  # waits for the descriptors, which a restore needs
    fill(registry, "early")
    if backup:
        strom(server, "backup", "now")
    registry.ok("DELETE", "/subjects/early?permanent=true")
    highest, content = fill(registry, "late"), registry.content()
    server.kill()

    if loss == "moved":
        assert command("metadata", "export", data, tmp_path / "export")[0] == 0
        shutil.rmtree(data / "metadata.store")
        shutil.rmtree(tmp_path / "remote/strom/registry")
        assert command("metadata", "import", data, tmp_path / "export")[0] == 0
    elif loss != "nothing":
        shutil.rmtree(data)
        restore(server)

    registry = Registry(server.start())
    assert registry.content() == content
    assert {registry.code("GET", f"/schemas/ids/{erased}") for erased in (2, 3, highest)} == {40403}
    assert registry.register("shared", record("new")) == highest + 1


def test_an_old_copy_of_the_metadata_keeps_later_ids(make_server, tmp_path):
    server = make_server(REGISTRY | storage(tmp_path, backup=False)).start()
    Registry(server).register("s", record("a"))
    server.stop()
    shutil.copytree(server.directory / "data", tmp_path / "old")
    registry = Registry(server.start())
    assert [registry.register("s", record(name)) for name in "bc"] == [2, 3]
    server.stop()

    registry = Registry(server.with_options({"data.dir": tmp_path / "old"}).start())
    assert registry.refusal("s", record("d")) == 50001  # It would be another version 2.
    assert registry.register("other", record("d")) == 4
    assert [registry.schema(number) for number in range(1, 5)] == [record(name) for name in "abcd"]
    server.stop()

    (tmp_path / "remote/strom/registry/schema-3").write_text("corrupt")
    assert "schema 3, version 3 of subject 's', is missing" in refused_restore(server)
    restore(server, "--accept-loss")
    registry = Registry(server.start())
    assert registry.get("/subjects/s/versions") == [1, 2]
    assert registry.register("s", record("e")) == 5


def test_the_next_change_repairs_missing_and_outdated_copies(make_server, tmp_path):
    server = make_server(REGISTRY | storage(tmp_path, backup=False)).start()
    copies, registry = tmp_path / "remote/strom/registry", Registry(server)
    registry.register("s", record("a"))
    shutil.copytree(copies, tmp_path / "old")
    registry.register("t", record("b"))
    registry.register("s", record("c"))
    server.stop()
    current = {file: file.read_bytes() for file in copies.iterdir()}
    shutil.rmtree(copies)
    (tmp_path / "old").rename(copies)
    Registry(server.start()).register("u", record("d"))
    assert {file: file.read_bytes() for file in current} == current


@pytest.mark.parametrize("restart", [False, pytest.param(True, marks=pytest.mark.full)])
def test_a_failed_copy_is_reported_and_retried(make_server, tmp_path, restart):
    server = make_server(REGISTRY | storage(tmp_path, backup=False)).start()
    strom(server, "database", "create", "described")
    Registry(server).register("s", record("a"))
    [copy] = (tmp_path / "remote/strom/registry").glob("subject-*")
    obstacle = copy.with_suffix(".tmp")
    (obstacle / "child").mkdir(parents=True)
    Registry(server).register("s", record("b"))
    assert "registry_copy_failing" in health_issues(server.port)
    if restart:
        server.kill()
        server.start()
        poll(lambda: "registry_copy_failing" in health_issues(server.port), "the failure is forgotten")
    obstacle.rename(tmp_path / "removed")
    wait_until_green(server)
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    assert Registry(server.start()).get("/subjects/s/versions") == [1, 2]


@pytest.mark.full
def test_with_diskless_tables_no_server_acknowledges_a_schema_without_its_copy(tmp_path):
    with Store(tmp_path) as store, RoleCluster(tmp_path / "cluster", store, REGISTRY) as cluster:
        cluster.start(cluster.coordinator, cluster.tablet(0))
        first, second = map(Registry, cluster.roles)
        first.register("s", record("a"))
        for node in (f"{cluster.root}/strom/features", f"{cluster.root}/strom/features/diskless-tables"):
            if not store.exists(node):
                store.create(node)
        [copy] = find(tmp_path, "**/strom/registry/subject-*")
        obstacle, before = copy.with_suffix(".tmp"), copy.read_bytes()
        (obstacle / "child").mkdir(parents=True)
        assert [registry.refusal("s", record("b")) for registry in (first, first, second)] == [50001] * 3
        obstacle.rename(tmp_path / "removed")
        poll(lambda: second.call("POST", "/subjects/s/versions", {"schema": record("b")}) == (200, {"id": 2}), "no retry")
        assert copy.read_bytes() != before


@pytest.mark.full
def test_concurrent_registrations_through_several_servers(tmp_path):
    options = REGISTRY | {"strom.shards": 1}
    with Store(tmp_path) as store, RoleCluster(tmp_path / "cluster", store, options) as cluster:
        cluster.start(cluster.coordinator, cluster.tablet(0))
        cluster.start(cluster.make("coordinator", {}))
        registries = [Registry(role) for role in cluster.roles]

        def race(subject, schemas):
            def send(number):
                registry = registries[number % len(registries)]
                return registry.call("POST", f"/subjects/{subject}/versions", {"schema": schemas[number]})

            with concurrent.futures.ThreadPoolExecutor(len(schemas)) as pool:
                return list(pool.map(send, range(len(schemas))))

        assert race("same", [record()] * 6) == [(200, {"id": 1})] * 6
        assert registries[1].get("/subjects/same/versions") == [1]
        exclusive = race("exclusive", ['"int"', '"string"', '"boolean"'])
        assert sorted(status for status, _ in exclusive) == [200, 409, 409]
        schemas = [record(name) for name in "abcdef"]
        ids = [document["id"] for _, document in race("many", schemas)]
        assert sorted(ids) == list(range(3, 9))
        for registry in registries:
            assert list(map(registry.schema, ids)) == schemas

        # The others miss more changes than the head node lists.
        registries[0].erase("same")
        for _ in range(65):
            registries[0].ok("PUT", "/config", {"compatibility": "FULL"})
        content = registries.pop(0).content()
        cluster.coordinator.kill()
        assert [registry.content() for registry in registries] == [content] * 2
        poll(lambda: race("many", [record("g")] * 2) == [(200, {"id": 9})] * 2, "the standby takes no schema", 120)

        assert registries[0].schema(9) == record("g")
        store.process.kill()
        poll(lambda: registries[0].call("GET", "/schemas/ids/9") == (200, {"schema": record("g")}), "a known ID fails", 120)
