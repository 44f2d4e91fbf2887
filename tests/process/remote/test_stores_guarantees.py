"""Stores that ignore conditional writes or checksums: what servers refuse, and what `strom doctor --store` reports."""

import contextlib
import json
import subprocess

import pytest

from cli import failure, run, strom
from diskless_site import DISKLESS, wipe
from harness import expect, poll
from loopback_service import Reply
from ports import free_port
from registry_api import REGISTRY, Registry, record
from restoring import COLUMNS, Tables, restore
from server import BINARY
from simulated_store import SECRET_KEY, error
from status_api import await_green, await_issue, health_issues
from store_relay import StoreRelay
from test_stores import EMULATED, LIMIT_S, SIMULATED, slow, with_backups

CREATE_DISKLESS = ["table", "create", "t", *COLUMNS, *DISKLESS]
CHECKS = ["access", "listings", "large-files", "checksums", "conditional-writes", "client-tokens", "deletion"]


class Weakened:
    """A store whose guarantees a test can take away, and give back."""

    def __init__(self, store, relay):
        self.store, self.relay, self.front = store, relay, relay or store

    def ignore(self, *guarantees):
        if self.relay:
            self.relay.ignored = set(guarantees)
        else:
            self.store.versioning, self.store.verifies_md5 = "conditions" in guarantees, "checksums" not in guarantees


@pytest.fixture
def make_weakened(make_store):
    with contextlib.ExitStack() as stack:

        def make(name, *guarantees):
            store = make_store(name)
            weakened = Weakened(store, stack.enter_context(StoreRelay(store)) if name in EMULATED else None)
            weakened.ignore(*guarantees)
            return weakened

        yield make


def doctor(*arguments):
    command = [BINARY, "doctor", "--store", *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, timeout=170, check=False)


def flags(options):
    return [word for key, value in options.items() for word in ("-D", f"{key}={value}")]


def examine(store, *arguments, options=None):
    """Returns the exit status, and the checks that did not pass by their names."""
    done = doctor(store.root(), *flags(store.access_options() | (options or {})), "-o", "json", *arguments)
    assert done.stdout, done.stderr
    assert "s3cr3t" not in done.stdout + done.stderr
    report = json.loads(done.stdout)
    assert report["store"] == store.root()
    return done.returncode, {check["check"]: check for check in report["checks"] if check["level"] != "ok"}


@pytest.mark.parametrize("name", ["oss", *slow(*EMULATED, "cos", "obs")])
def test_a_store_without_conditional_writes_is_refused_only_where_they_are_needed(make_server, make_weakened, name):
    weakened = make_weakened(name, "conditions")
    server = make_server(with_backups(weakened.front) | REGISTRY).start()
    expect(failure(server, *CREATE_DISKLESS), "table.storage=object", "ignores conditional writes")
    status, refusal = Registry(server).call("POST", "/subjects/s/versions", {"schema": record("a")})
    assert status == 500 and "ignores conditional writes" in refusal["message"]
    await_issue(server, "conditional_writes_missing", "ignores conditional writes")
    tables = Tables(server)
    tables.fill()
    strom(server, "backup", "now")
    wipe(server)
    restore(server)
    server.start()
    tables.check_and_continue()

    weakened.ignore()
    strom(server, *CREATE_DISKLESS)
    poll(lambda: Registry(server).call("POST", "/subjects/s/versions", {"schema": record("a")})[0] == 200, "refused", LIMIT_S)
    await_green(server)


def test_the_registry_still_works_on_such_an_s3_store_and_health_warns(make_server, make_store):
    server = make_server(make_store("old-s3", versioning=True).options() | REGISTRY).start()
    assert [Registry(server).register("s", record(name)) for name in "ab"] == [1, 2]
    await_issue(server, "conditional_writes_missing", "ignores conditional writes")
    expect(failure(server, *CREATE_DISKLESS), "ignores conditional writes")


@pytest.mark.parametrize("name", ["oss", *slow(*EMULATED)])
def test_diskless_tables_stop_writing_to_a_bucket_that_has_lost_the_condition(make_server, make_weakened, name):
    """A restart stands for the hourly probe, which the unit tests cover."""
    weakened = make_weakened(name)
    server = make_server(weakened.front.options() | {"strom.wal.flush-interval": "20ms"}).start()
    tables = Tables(server, *DISKLESS)
    tables.fill()
    weakened.ignore("conditions")
    expect(failure(server, *CREATE_DISKLESS), "ignores conditional writes")
    await_issue(server, "conditional_writes_missing")
    server.kill()
    server.start()
    await_issue(server, "conditional_writes_missing")
    failure(server, "append", tables.log, "--format", "json", "--timeout", "2s", stdin='{"k": -1, "v": ""}\n')
    weakened.ignore()
    await_green(server)
    tables.check_and_continue()


@pytest.mark.parametrize("name", ["old-s3", *slow(*SIMULATED)])
def test_every_upload_has_a_checksum_that_the_store_verifies(make_server, make_store, name):
    store = make_store(name)
    server = make_server(with_backups(store)).start()
    Tables(server).fill()
    strom(server, "backup", "now")
    uploads = [request for request in store.requests if request.method == "PUT" and ".strom-probe-" not in request.path]
    assert uploads and all("content-md5" in request.headers for request in uploads)


@pytest.mark.parametrize("name", ["oss", *slow(*EMULATED)])
def test_a_store_that_verifies_no_checksum_is_used_with_a_warning(make_server, make_weakened, name):
    server = make_server(with_backups(make_weakened(name, "checksums").front)).start()
    assert "the object store verifies no checksum" in server.text()
    Tables(server).fill()
    strom(server, "backup", "now")
    assert "remote_storage_failing" not in health_issues(server.port)


def test_a_copy_to_a_store_that_verifies_no_checksum_prints_the_warning(make_server, make_weakened, tmp_path):
    server = make_server({"remote.data.dir": tmp_path / "remote", "strom.backup.dir": tmp_path / "backup"}).start()
    Tables(server).fill()
    options = with_backups(make_weakened("oss", "checksums").front)
    keys = {key: value for key, value in options.items() if key.startswith("fs.")}
    done = run(server, "backup", "copy", options["remote.data.dir"], *flags(keys))
    assert done.returncode == 0 and "the object store verifies no checksum" in done.stderr, done.stderr


@pytest.mark.parametrize("name", [*EMULATED, *SIMULATED, *slow("old-s3")])
def test_doctor_passes_a_good_store_and_leaves_it_as_it_was(make_store, tmp_path, name):
    store = make_store(name)
    store.write("root/mine", b"kept")
    (tmp_path / "server.yaml").write_text("".join(f"{key}: {value}\n" for key, value in store.options().items()))
    done = doctor("--config", tmp_path / "server.yaml", "--strict")
    assert done.returncode == 0, done.stdout + done.stderr
    assert [line.split()[:2] for line in done.stdout.splitlines()] == [["ok", f"[{check}]"] for check in CHECKS]
    assert (store.objects(), store.read("root/mine")) == (["root/mine"], b"kept")


def test_doctor_passes_minio_and_a_directory(minio, tmp_path):
    done = doctor(minio.root("other"), *flags(minio.options()), "--strict")
    assert done.returncode == 0, done.stdout + done.stderr
    expect(done.stdout, r"ok \[checksums\] .*CRC32C")
    assert minio.objects() == []
    (tmp_path / "mounted").mkdir()
    assert doctor(tmp_path / "mounted").returncode == 0
    assert list((tmp_path / "mounted").iterdir()) == []


@pytest.mark.parametrize("name", ["oss", *slow(*EMULATED)])
def test_doctor_names_the_missing_guarantee(make_weakened, name):
    weakened = make_weakened(name, "conditions", "checksums")
    status, found = examine(weakened.front)
    assert (status, {name: check["level"] for name, check in found.items()}) == (
        1,
        {"checksums": "warning", "conditional-writes": "error"},
    )
    assert "ignores conditional writes" in found["conditional-writes"]["message"]
    assert ("versioning" in found["conditional-writes"]["remedy"]) == (name == "oss")
    assert weakened.store.objects() == []


@pytest.mark.full
def test_doctor_fails_on_a_warning_only_if_strict(make_store):
    store = make_store("cos", verifies_md5=False)
    assert [examine(store, *strict)[0] for strict in ([], ["--strict"])] == [0, 1]


@pytest.mark.full
def test_doctor_finds_faults_that_no_probe_sees(make_store, monkeypatch):
    store = make_store("oss")
    respond = store.respond

    def let_racers_win(request):
        if "/race-" in request.path and request.method == "PUT":
            store.delete(request.path.removeprefix(f"/{store.bucket}/"))
        return respond(request)

    def list_nothing(request):
        empty = Reply(200, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
        return empty if request.query.get("prefix", "").endswith("/list/") else respond(request)

    def forbid_writes(request):
        return error(403, "AccessDenied") if request.method == "PUT" else respond(request)

    for fault, check in [(let_racers_win, "conditional-writes"), (list_nothing, "listings"), (forbid_writes, "access")]:
        monkeypatch.setattr(store, "respond", fault)
        status, found = examine(store)
        assert (status, list(found), store.objects()) == (1, [check], [])


def test_doctor_explains_what_keeps_it_from_the_store(make_store):
    store = make_store("oss")
    closed = {"fs.oss.endpoint": f"http://127.0.0.1:{free_port()}", "strom.s3.request-timeout": "1s"}
    for options, advice in [({"fs.oss.accessKeySecret": f"{SECRET_KEY}2"}, "fs.oss.accessKeySecret"), (closed, "127.0.0.1")]:
        status, found = examine(store, options=options)
        assert (status, list(found)) == (1, ["access"])
        assert advice in found["access"]["message"]
    for arguments, complaint in [
        ([], "--store needs a URI"),
        (["hdfs://localhost/a"], "hdfs:// is not supported"),
        (["oss://strom/a"], "fs.oss.endpoint is not set"),
        (["abfss://strom/a"], "container@account"),
    ]:
        done = doctor(*arguments)
        assert done.returncode == 1
        assert complaint.lower() in done.stderr.lower()
