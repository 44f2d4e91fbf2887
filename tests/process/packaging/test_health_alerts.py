"""Every health issue is a metric, which fires one of the packaged alerts."""

import json
import re
import subprocess

import pytest

from cli import strom, write
from deploy_tools import prometheus_program
from harness import poll
from http_api import Api
from members import Members
from roles import Role
from server import ROOT
from status_api import Metrics, health

ALERT_OF = {"red": "StromHealthRed", "yellow": "StromHealthYellow"}
HTTP = {"strom.http.listen": "localhost:0"}


def selector(name, labels):
    return name + "{" + ",".join(f'{key}="{value}"' for key, value in labels.items()) + "}"


def assert_firing(directory, series, expected):
    """Holds the series constant for ten minutes. `expected` has the names and codes of the alerts for issues."""
    inputs = [{"series": selector(name, {"job": "strom", **labels}), "values": f"{value}x10"} for name, labels, value in series]
    query = {
        "expr": 'count by (alertname, code) (ALERTS{alertstate="firing", code!=""})',
        "eval_time": "10m",
        "exp_samples": [{"labels": selector("", {"alertname": alert, "code": code}), "value": 1} for alert, code in expected],
    }
    test = {"interval": "1m", "input_series": inputs, "promql_expr_test": [query]}
    (directory / "test.json").write_text(json.dumps({"rule_files": [f"{ROOT}/deploy/prometheus/alerts.yml"], "tests": [test]}))
    subprocess.run([prometheus_program("promtool"), "test", "rules", directory / "test.json"], check=True)


def test_every_code_has_a_remedy_and_an_alert(tmp_path):
    first_column = re.findall(r"(?m)^\|([^|]*)", (ROOT / "docs/operations/monitoring.md").read_text())
    documented = set(re.findall(r"`(\w+)`", "".join(first_column)))
    source = "".join(path.read_text() for path in ROOT.glob("src/server/**/*.cc") if not path.stem.endswith("_test"))
    raised = set(re.findall(r'(?:Severity::k\w+,|set_code\(|add_bucket_losses\()\s*"(\w+)"[,)]', source))
    raised |= set(re.findall(r'"(\w+)",\s*Severity::', source))
    raised |= set(re.findall(r'= "(\w+)";', (ROOT / "src/server/cluster/identity.h").read_text()))
    raised |= set(re.findall(r'"(ingest_\w+)"', (ROOT / "src/model/pipeline/status.cc").read_text()))
    raised.remove("ingest_table_gone")  # It is never urgent, so health does not list it.
    assert {"backup_failing", "wal_backlog", "peer_mismatch", "ingest_paused"} <= raised <= documented
    for severity in ("red", "yellow", "green"):
        series = [("strom_health_issues", {"code": code, "severity": severity}, 1) for code in documented]
        assert_firing(tmp_path, series, [(ALERT_OF[severity], code) for code in documented if severity in ALERT_OF])


def scrape(server):
    return Metrics(Api(server).port)


def await_exported(server, *codes):
    def exported():
        return {labels["code"] for labels, value in scrape(server).all("strom_health_issues") if value}

    poll(lambda: exported() == set(codes), f"the exported issues are not {codes}", 90, 0.5)


def await_check(server):
    last = scrape(server).one("strom_health_check_time_seconds")
    poll(lambda: scrape(server).one("strom_health_check_time_seconds") > last, "health is not checked", 60, 0.5)


def test_an_unwritable_backup_directory_fires_an_alert_although_no_client_asks(make_server, tmp_path):
    (tmp_path / "mount").touch()  # Not even root can create a directory below a file.
    options = {"remote.data.dir": tmp_path / "remote", "strom.backup.dir": tmp_path / "mount/backup"}
    server = make_server(HTTP | options | {"strom.backup.interval": "1s", "strom.backup.max-lag": "2s"}).start()
    await_exported(server, "backup_failing")
    metrics = scrape(server)
    assert (metrics.one("strom_backup_max_lag_seconds"), metrics.one("fluss_coordinator_backupRecoveryPointSeconds")) == (2, 0)
    series = [one for one in metrics.series if one[0] == "strom_health_issues"]
    assert_firing(tmp_path, series, [("StromHealthYellow", "backup_failing")])
    (tmp_path / "mount").unlink()
    await_exported(server)


@pytest.mark.full
def test_a_lost_lake_offsets_file_is_exported(make_server):
    server = make_server(HTTP).start()
    strom(server, "table", "create", "t", "--column", "k INT", "--set", "table.datalake.enabled=true")
    write(server, "append", "t", [{"k": 1}])
    strom(server, "lake", "sync", "t")
    server.stop()
    for file in server.directory.rglob("*.offsets"):
        file.unlink()
    await_check(server.start())
    poll(lambda: scrape(server).sum("strom_health_issues", code="lake_unverified") == 1, "the loss is not exported", 60, 0.5)


@pytest.mark.full
def test_the_coordinator_exports_the_issues_of_all_servers_and_they_export_its_absence(tmp_path):
    with Members(tmp_path / "etcd", "a") as members:
        options = HTTP | {"strom.etcd.endpoints": members.start("--bootstrap").endpoints}
        full = {"tablet-server.id": 0, "server.data-disk.write-limit-ratio": 2e-4, "server.data-disk.write-recover-ratio": 1e-4}
        with (
            Role(tmp_path / "coordinator", "coordinator", options) as coordinator,
            Role(tmp_path / "tablet", "tablet", options | full) as tablet,
        ):
            coordinator.start()
            tablet.start()
            await_exported(coordinator, "disk_full")
            assert [one["code"] for one in health(tablet)["issues"]] == ["disk_full"]
            coordinator.stop()
            await_exported(tablet, "no_coordinator", "disk_full")
            coordinator.start()
            await_exported(tablet)
            assert scrape(tablet).one("strom_health_check_time_seconds") == 0
