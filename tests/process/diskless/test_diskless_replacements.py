"""Overwrites and switches of diskless and indexed tables, whose remote log and lake are on an object store."""

import pytest

import cli
import sql
from diskless_site import STORAGE
from lake import FORMATS, lake_options, sync
from minio_server import ROOT_KEYS
from replacing import ALL_BUT_SEVEN, LAKE, Watcher, create, generation_of, lake_reader, replacement, run_until, write

COUNT = 10_000
STEPS = {"overwrite": ["begin refill done", "decide refill done", "cut refill done", "fill table done"],
         "switch": ["create table done", "switch table done"]}


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("how", STEPS)
@pytest.mark.parametrize(("kind", "storage", "lake_format"), [
    ("keyed", STORAGE, FORMATS[0]), ("partitioned", STORAGE, FORMATS[1]), ("keyed", {"table.replication.factor": 2}, FORMATS[1])],
    ids=["diskless_keyed", "diskless_partitioned", "replicated_keyed"])
def test_kills_in_every_step_leave_one_generation(make_diskless, diskless_site, monkeypatch, how, kind, storage, lake_format):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", ROOT_KEYS.access)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", ROOT_KEYS.secret)
    warehouse = diskless_site.minio.root(f"lake-{how}-{kind}-{lake_format}")
    site = make_diskless(lake_options(lake_format, warehouse) | {"strom.lake.tiering": "builtin"}, error_rate=0).start()
    create(site, kind, COUNT, LAKE | storage)
    is_indexed = (how, kind) == ("overwrite", "keyed")
    if is_indexed:
        write(site, "CREATE INDEX by_g ON t (g)")
    sync(site, "t")
    statement = f"{replacement(kind, LAKE | storage)} AS SELECT k, p, g + 1 FROM t WHERE k <> 7"
    generation = 0
    reader = lake_reader(lake_format, warehouse, may_fail=how == "switch", s3=diskless_site.minio.options())
    with reader as read_lake, Watcher(site, COUNT, read_lake):
        for step in STEPS[how]:
            for victim in (site.coordinator, site.tablets[0]):
                client = run_until(site, site.coordinator.text, step,
                                   ("sql", "--write", ALL_BUT_SEVEN if how == "overwrite" else statement))
                victim.kill()
                site.start()
                message = client.communicate()[1]
                found = generation_of(site, COUNT)
                is_decided = client.returncode == 0 or step != STEPS[how][0]
                assert found in {generation + 1, generation + is_decided}, (step, message)
                generation = found
                if is_indexed:
                    assert sql.values(site, f"SELECT count(*) FROM t WHERE g = {found}") == [(COUNT - (found > 0),)]
        for expected in (generation - 1, generation):
            cli.strom(site, "table", "undo", "t")
            sync(site, "t")
            assert generation_of(site, COUNT) == expected
            assert sql.values(site, "SELECT min(g), max(g) FROM t$lake") == [(expected, expected)]
    with lake_reader(lake_format, warehouse, s3=diskless_site.minio.options()) as read_lake:
        assert {g for _, _, g in read_lake()} == {generation}
