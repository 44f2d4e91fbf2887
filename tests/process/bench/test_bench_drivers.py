"""The comparing benchmarks run end to end against this build, at tiny sizes. No assertion depends on a measured time."""

import json
import os
import runpy
import sys
import unittest.mock

import pytest

from server import BINARY, ROOT

sys.path.append(str(ROOT / "tests/bench"))

import comparison
import loads
import memory
import page
import paired
import published
import servers

TINY = ["--mb", "1", "--rows", "500", "--seconds", "1", "--buckets", "10", "--log", "2mb"]


@pytest.fixture
def drive(tmp_path, monkeypatch):
    """Runs a driver in this process, without the steps that take the machine's memory or only wait."""
    monkeypatch.setattr(comparison, "RESULTS", tmp_path)
    for name in ("RECORD", "PERFORMANCE", "REFERENCE"):
        monkeypatch.setattr(published, name, tmp_path / f"{name}.txt")
    published.RECORD.write_text("[]")
    monkeypatch.setattr(memory, "fill", lambda: None)
    monkeypatch.setattr(os, "sync", lambda: None)
    monkeypatch.setattr(servers.Processes, "settle", lambda _: None)
    monkeypatch.setattr(servers, "IDLE_WINDOWS", 0)
    for name, value in {"IDLE_S": 0, "CHECKPOINT_S": 0, "LITTLE_MEMORY_GB": 1 << 20}.items():
        monkeypatch.setattr(loads, name, value)

    def run(script, *arguments):
        monkeypatch.setattr(sys, "argv", [script, *map(str, arguments)])
        runpy.run_path(str(ROOT / "tests/bench" / script), run_name="__main__")

    return run


def test_the_baseline_executable_serves_as_the_peer(drive, tmp_path, capsys):
    baseline, calls = tmp_path / "other", tmp_path / "calls"
    baseline.write_text(f'#!/bin/sh\necho "$1" >>"{calls}"\nexec "{BINARY}" "$@"\n')
    baseline.chmod(0o755)
    drive("run", *TINY, "--baseline", baseline, "--rounds", 2, "--only", "insert")
    assert calls.read_text() == "server\n"
    workloads = json.loads((tmp_path / "results-quick-baseline.json").read_text())["workloads"]
    assert list(workloads) == ["insert"]
    assert [len(workloads["insert"]["samples"][side]) for side in paired.SIDES] == [2, 2, 2]
    assert "| Insert of 500 rows, in memory |" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("script", "arguments", "complaint"),
    [
        ("run", ["--baseline", "missing"], "not an executable file"),
        ("run", ["--only", "nothing"], "valid values: usual"),
        ("run", ["--headlines", "--quick"], "selects its own workloads"),
        ("run", ["--rounds", "0"], "expected a positive integer"),
        ("production.py", ["--only", "nothing"], "invalid choice"),
        ("production.py", ["--rows", "5"], "at least 100"),
        ("remote.py", ["--mb", "100"], "two segments"),
        ("kafka_peer.py", ["--baseline", "alone", "--write"], "not allowed with"),
        ("lake_tiering.py", ["--baseline", "alone"], "strom-lake not found"),
    ],
)
def test_invalid_options_are_rejected(drive, tmp_path, monkeypatch, capsys, script, arguments, complaint):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "alone").touch(0o755)
    with pytest.raises(SystemExit):
        drive(script, *arguments)
    assert complaint in capsys.readouterr().err


def test_the_page_is_written_only_from_a_complete_run(drive, tmp_path):
    def write_from(figures):
        samples = {side: [{figure[0]: 1 for figure in figures}] * paired.MIN_PAIRS for side in paired.SIDES}
        workload = {"date": "2030-01-01", "steady": True, "seconds": 1, "steal": 0, "samples": samples}
        facts = {"machine": "a machine", "versions": "with Strom 9", "buckets": "10", "mb": 7}
        (tmp_path / "clusters.json").write_text(json.dumps({"facts": facts, "workloads": {"made-up": workload}}))
        drive("run", "--cluster", "--page")

    with pytest.raises(SystemExit, match="run the whole benchmark first"):
        drive("run", "--cluster", "--page")
    with pytest.raises(SystemExit, match="is incomplete"):
        write_from(page.CLUSTER_GROUPS[page.CLUSTER][1:])
    assert published.read() == []
    write_from(page.CLUSTER_GROUPS[page.CLUSTER])
    line = "`./dev bench --cluster`\n\n9 pairs on 2030-01-01, with `--mb 7 --buckets 10`, with Strom 9, on a machine."
    assert line in published.REFERENCE.read_text()


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("options", "groups"), [([], page.SERVER_GROUPS), (["--cluster"], page.CLUSTER_GROUPS)])
def test_every_figure_of_the_page_is_measured_once(drive, tmp_path, options, groups):
    drive("run", *TINY, *options, "--baseline", BINARY, "--rounds", 1)
    [file] = tmp_path.glob("*.json")
    measured = [row.name for row in page.rows_of(groups, json.loads(file.read_text()))]
    assert measured == [figure[0] for figures in groups.values() for figure in figures]


def test_the_production_pages_follow_from_the_saved_samples(drive, tmp_path, capsys):
    names = [figure[0] for figures in page.PRODUCTION_GROUPS.values() for figure in figures] + ["relay_cpu_s_per_gb"]
    values = {paired.PEER: 5, paired.STROM: 1, paired.CONTROL: 1}
    samples = {side: [dict.fromkeys(names, value)] * paired.FEWEST_PAIRS for side, value in values.items()}
    workload = {"date": "2030-01-01", "steady": True, "seconds": 1, "steal": 0, "samples": samples}
    facts = {"machine": "a machine", "optimized": True, "buckets": 3000, "latency_ms": 30, "segment_mb": 128}
    (tmp_path / "production.json").write_text(json.dumps({"facts": facts, "workloads": {"transfer": workload}}))
    drive("production.py", "--page")
    assert "| Upsert, CPU time per row | 1.00 µs | 5.00 µs | 5.00 ×" in published.PERFORMANCE.read_text()
    assert "6 pairs on 2030-01-01, with 3,000 quiet buckets" in published.REFERENCE.read_text()
    printed = capsys.readouterr().out
    assert "| 3.00 ×: met |" in printed and "| 10.0 ×: missed |" in printed and "is 1.9: met." in printed


@pytest.mark.full
@pytest.mark.timeout(1500)
@pytest.mark.needs_minio("the benchmark")
def test_the_production_benchmark_measures_every_figure_once(drive, tmp_path):
    sizes = ["--buckets", 12, "--segment-mb", 8, "--mb", 4, "--rows", 2000, "--idle-seconds", 1, "--upload-interval", "2s"]
    drive("production.py", *sizes, "--rounds", 1, "--warm-up", 1)
    results = json.loads((tmp_path / "production-quick.json").read_text())
    measured = [row.name for row in page.rows_of(page.PRODUCTION_GROUPS, results)]
    assert measured == [figure[0] for figures in page.PRODUCTION_GROUPS.values() for figure in figures]


@pytest.mark.full
@pytest.mark.needs_minio("the benchmark")
def test_backup_benchmark_prints_a_row_per_size(drive, capsys):
    with unittest.mock.patch.dict(os.environ):
        drive("backup_copy.py", "--mb", 2, "--segment", "1mb", "--rounds", 1)
    head, _, row = capsys.readouterr().out.splitlines()
    assert len(head.split("|")) == len(row.split("|")) and int(row.split("|")[2]) > 4


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.needs_minio("the benchmark")
def test_diskless_benchmark_prints_every_figure(drive, capsys):
    with pytest.raises(SystemExit):
        drive("diskless.py", "--mb", 4, "--seconds", 1, "--rounds", 1, "--objects", 30, "--buckets", 20)
    assert capsys.readouterr().out.count("\n| ") == 12


@pytest.mark.full
def test_serving_benchmark_prints_a_row_per_target(drive, capsys):
    with pytest.raises(SystemExit):
        drive("serving.py", "--rows", 1000, "--queries", 64, "--upserts", 1000, "--idle", 20, "--pairs", 1)
    head, _, *rows = [line.split("|") for line in capsys.readouterr().out.splitlines() if line.startswith("|")]
    assert [len(row) for row in rows] == [len(head)] * 8
    assert all(float(row[2].split()[0].replace(",", "")) > 0 for row in rows[1:])


@pytest.mark.full
@pytest.mark.needs_minio("the benchmark")
def test_stores_benchmark_prints_a_row_per_store_and_two_against_a_baseline(drive, capsys):
    drive("other_stores.py", "--mb", 8, "--only", "oss", "--rounds", 1)
    assert "| Upload to OSS (simulated), CPU time per GB |" in capsys.readouterr().out
    drive("other_stores.py", "--baseline", BINARY, "--rounds", 1)
    assert capsys.readouterr().out.count("without a store |") == 2


@pytest.mark.full
def test_size_benchmark_checks_every_answer(drive, capsys):
    with pytest.raises(SystemExit, match=r"^0$"):
        drive("size.py", "--rows", 2000, 4000, "--scale", 0.01, "--formats", "iceberg", "--stores", "local",
              "--passes", "updates", "--repeats", 1, "--ordered-indexes")
    printed = capsys.readouterr().out
    assert printed.count("| The next 20 keys;") == 2 and "| All queries |" in printed and "failed" not in printed


@pytest.mark.full
def test_replica_benchmark_checks_every_answer(drive, capsys):
    with pytest.raises(SystemExit):
        drive("replica.py", "--scale", 0.01, "--pairs", 1, "--seconds", 1)
    printed = capsys.readouterr().out
    assert "| Queries with equal answers | 22 of 22 |" in printed and printed.count("\n| ") == 4


def test_filling_ends_although_the_kernel_keeps_more_memory_free(monkeypatch):
    reserve, steps = 2 * memory.LEFT_FREE, []
    monkeypatch.setattr(memory, "free", lambda: reserve)
    monkeypatch.setattr(os, "sendfile", lambda *arguments: steps.append(arguments[-1]) or steps[-1])
    memory.Pages().fill()
    assert sum(steps) == reserve
