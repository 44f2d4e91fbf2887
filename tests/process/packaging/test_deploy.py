"""The files in deploy/: alert rules, dashboard, Compose file and Helm chart. Nothing here needs Docker or Kubernetes."""

import json
import re
import shutil
import subprocess
import urllib.parse
import urllib.request

import pytest

from cli import scan, strom, write
from deploy_tools import conda_program, prometheus_program
from harness import poll
from ports import free_port
from server import ROOT, command

DEPLOY = ROOT / "deploy"
ALERTS = (DEPLOY / "prometheus/alerts.yml").read_text()
VARIABLES = {"$job": "strom", "$instance": ".*", "$database": ".*", "$table": ".*", "$__rate_interval": "1m"}
CHART_VALUES = "zookeeper.address=zk:2181,remoteStorage.url=s3://strom/remote,podMonitor.enabled=true"


def run_tool(*words, status=0):
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout if status == 0 else done.stderr


def assert_options_exist(text):
    keys = set(re.findall(r"^ *([a-z-]+\.[a-z.-]+): [^|]", text, re.M))
    assert keys
    assert keys <= set(re.findall(r"^(?:# )?([\w.-]+):", command("config")[1], re.M))


def test_every_alert_stays_quiet_and_then_fires():
    run_tool(prometheus_program("promtool"), "check", "config", DEPLOY / "prometheus/prometheus.yml")
    run_tool(prometheus_program("promtool"), "test", "rules", DEPLOY / "prometheus/alerts_test.yml")
    tested = re.findall(r"- alertname: (\w+)", (DEPLOY / "prometheus/alerts_test.yml").read_text())
    assert set(tested) == set(re.findall(r"- alert: (\w+)", ALERTS))


@pytest.mark.parametrize("name", ["server.yaml", "cluster.yaml", "secure.yaml"])
def test_the_container_configurations_name_real_options(name):
    assert_options_exist((DEPLOY / name).read_text())


@pytest.mark.full
def test_the_compose_file_is_valid():
    output = run_tool(conda_program("docker-compose"), "--file", DEPLOY / "compose.yaml", "config", "--format", "json")
    services = json.loads(output)["services"]
    scraped = re.findall(r"([\w-]+):9249", (DEPLOY / "prometheus/prometheus.yml").read_text())
    assert set(scraped) == {name for name, service in services.items() if service["image"] == "strom" and service.get("ports")}
    remote = re.search(r"^remote\.data\.dir: (.*)", (DEPLOY / "cluster.yaml").read_text(), re.M)[1]
    for name in scraped:  # clients on the host open snapshots by the servers' path
        [mount] = [volume for volume in services[name]["volumes"] if volume["target"] == remote]
        assert (mount["type"], mount["source"]) == ("bind", remote)


@pytest.mark.parametrize("had_zookeeper", [False, True])
def test_compose_chooses_the_store_once(tmp_path, had_zookeeper):
    znodes = tmp_path / "zookeeper/version-2"
    if had_zookeeper:
        znodes.mkdir(parents=True)
    run_tool(DEPLOY / "choose_store", tmp_path, znodes.parent)
    chosen = (tmp_path / "store.yaml").read_text()
    assert_options_exist(chosen)
    assert ("zookeeper.address" in chosen, "strom.etcd.endpoints" in chosen) == (had_zookeeper, not had_zookeeper)
    assert set(re.findall(r"path: (.*)", chosen)) == set(map(str, tmp_path.glob("tls/*")))
    if had_zookeeper:
        znodes.rmdir()
    else:
        znodes.mkdir(parents=True)
    run_tool(DEPLOY / "choose_store", tmp_path, znodes.parent)
    assert (tmp_path / "store.yaml").read_text() == chosen


@pytest.mark.full
def test_the_helm_chart_runs_three_etcd_members_without_zookeeper():
    helm, chart = conda_program("helm", "kubernetes-helm"), DEPLOY / "helm/strom"
    values = "remoteStorage.url=s3://a,config.strom\\.etcd\\.quota=3gb"
    run_tool(helm, "lint", "--strict", chart, "--set", values)
    values += ",security.secret=passwords"
    assert "set metadata.tlsSecret" in run_tool(helm, "template", chart, "--set", values, status=1)
    rendered = run_tool(helm, "template", "strom", chart, "--namespace", "n", "--set", f"{values},metadata.tlsSecret=etcd")
    assert_options_exist(rendered)
    assert "zookeeper.address" not in rendered
    members = ",".join(f"strom-metadata-{n}=strom-metadata-{n}.strom-headless.n.svc.cluster.local" for n in range(3))
    assert rendered.count(f"strom.etcd.members: {members}\n") == rendered.count("strom.etcd.quota: 3gb\n") == 2
    assert rendered.count("mountPath: /etc/strom-etcd-tls") == rendered.count("kind: StatefulSet") == 3
    # An upgrade with --reuse-values has no defaults for `metadata`.
    assert "zookeeper.address: zk:2181" in run_tool(helm, "template", chart, "--set", f"{CHART_VALUES},metadata=null")


@pytest.mark.full
def test_a_helm_upgrade_changes_the_store_only_if_that_is_confirmed(tmp_path):
    helm, chart = conda_program("helm", "kubernetes-helm"), shutil.copytree(DEPLOY / "helm/strom", tmp_path / "strom")
    config = chart / "templates/config.yaml"  # Without Kubernetes, a value stands in for the installed ConfigMap.
    config.write_text(re.sub(r"lookup .* }}", 'dict "data" (dict "server.yaml" .Values.installed) }}', config.read_text()))
    stores = {
        "zookeeper.address": "zookeeper.address=z:1",
        "strom.etcd.endpoints": "",
        "strom.etcd.ssl.ca.path": "metadata.tlsSecret=s",
    }
    for installed in stores:
        for wanted, values in stores.items():
            upgrade = [helm, "template", chart, "--set", f"remoteStorage.url=s3://a,installed={installed}: x,{values}"]
            assert ("changes the metadata store" in run_tool(*upgrade, status=int(installed != wanted))) == (installed != wanted)
            run_tool(*upgrade, "--set", "metadata.confirmMove=true")


def test_the_documented_container_shares_its_snapshots_with_the_host():
    page = (ROOT / "docs/operations/containers.md").read_text().replace("\\\n", "")
    [line] = re.findall(r"^ +docker run .*", page, re.M)
    remote = re.search(r"-D remote\.data\.dir=(\S+)", line)[1]
    assert f"--volume {remote}:{remote} " in line


@pytest.mark.full
def test_the_helm_chart_renders():
    helm, chart = conda_program("helm", "kubernetes-helm"), DEPLOY / "helm/strom"
    run_tool(helm, "lint", "--strict", chart, "--set", CHART_VALUES)
    large_integer = ["--set-json", 'config={"max.bucket.num": 1000000}']
    config = run_tool(helm, "template", chart, "--set", CHART_VALUES, *large_integer, "--show-only", "templates/config.yaml")
    assert "max.bucket.num: 1000000\n" in config
    assert_options_exist(config)
    assert "etcd" not in run_tool(helm, "template", chart, "--set", CHART_VALUES)
    assert "set exactly one of" in run_tool(helm, "template", chart, "--set", "zookeeper.address=zk:2181", status=1)


@pytest.mark.full
@pytest.mark.parametrize(
    ("values", "limits", "passes_cores"),
    [
        ("", {"memory": "2Gi"}, True),
        ("tablet.resources.requests.memory=8Gi", {"memory": "8Gi"}, True),
        ("tablet.resources.limits.memory=3Gi,tablet.resources.limits.cpu=4", {"cpu": "4", "memory": "3Gi"}, False),
        ("config.strom\\.shards=3", {"memory": "2Gi"}, False),
        ("tablet.resources=null", {}, False),
    ],
)
def test_a_pod_sizes_itself_by_its_resources_and_not_by_the_node(values, limits, passes_cores):
    helm, chart = conda_program("helm", "kubernetes-helm"), DEPLOY / "helm/strom"
    rendered = run_tool(helm, "template", chart, "--set", f"{CHART_VALUES},{values}", "--show-only", "templates/servers.yaml")
    tablet = rendered[rendered.index("exec strom tablet") :]
    assert dict(re.findall(r"(\w+): (\w+)", "".join(re.findall(r"limits:\n((?: {14}.*\n)+)", tablet)))) == limits
    assert ('-D "strom.shards=$REQUESTED_CORES"' in tablet) == ("name: REQUESTED_CORES" in tablet) == passes_cores


@pytest.mark.full
def test_the_secured_compose_file_mounts_every_secret_that_it_uses(tmp_path):
    deploy = shutil.copytree(DEPLOY, tmp_path / "deploy", ignore=shutil.ignore_patterns("secrets"))
    run_tool(deploy / "make_secrets", deploy / "secrets", "localhost", "127.0.0.1")
    files = ["--file", deploy / "compose.yaml", "--file", deploy / "compose.secure.yaml"]
    merged = json.loads(run_tool(conda_program("docker-compose"), *files, "config", "--format", "json"))
    assert all((deploy / secret["file"]).exists() for secret in merged["secrets"].values())
    scrape = deploy / "prometheus/prometheus.secure.yml"
    for name, service in merged["services"].items():
        config = {"strom": deploy / "secure.yaml", "prom/prometheus": scrape}.get(service["image"].split(":")[0])
        config = config if service.get("ports") else None
        used = re.findall(r"/run/secrets/([\w.]+)", config.read_text() + str(service.get("entrypoint"))) if config else []
        assert set(used) == {secret["source"] for secret in service.get("secrets", [])}, name
    scrape.write_text(scrape.read_text().replace("/run/secrets", str(deploy / "secrets")))
    run_tool(prometheus_program("promtool"), "check", "config", scrape)


@pytest.mark.full
def test_the_secured_helm_chart_renders():
    helm, chart = conda_program("helm", "kubernetes-helm"), DEPLOY / "helm/strom"
    values = f"{CHART_VALUES},security.secret=passwords,security.tlsSecret=certificate"
    assert "set podMonitor.loginSecret" in run_tool(helm, "template", chart, "--set", values, status=1)
    values += ",podMonitor.loginSecret=scraper"
    run_tool(helm, "lint", "--strict", chart, "--set", values)
    config = run_tool(helm, "template", chart, "--set", values, "--show-only", "templates/config.yaml")
    assert_options_exist(config)
    assert "authorizer.enabled: true\n" in config
    rendered = run_tool(helm, "template", chart, "--set", values)
    assert rendered.count("scheme: HTTPS") == rendered.count("httpGet") == 6
    assert rendered.count("--config /etc/strom-secrets/secrets.yaml") == 2


@pytest.mark.full
def test_the_helm_chart_offers_the_postgres_port():
    helm, chart = conda_program("helm", "kubernetes-helm"), DEPLOY / "helm/strom"
    values = "zookeeper.address=zk:2181,remoteStorage.url=s3://a"
    assert "postgres" not in run_tool(helm, "template", chart, "--set", values).lower()
    certificate = ",security.secret=passwords,security.tlsSecret=certificate"
    for more, tls in (("", "false"), (certificate, "true"), (certificate + ",postgres.tls=false", "false")):
        rendered = run_tool(helm, "template", chart, "--set", f"{values},postgres.enabled=true{more}")
        assert "strom.postgres.listen: 0.0.0.0:5433\n" in rendered
        assert f"strom.postgres.tls: {tls}\n" in rendered
        assert "{ name: postgres, port: 5433 }" in rendered


@pytest.mark.full
def test_the_helm_chart_secures_the_kafka_listener_that_it_adds():
    helm, chart = conda_program("helm", "kubernetes-helm"), DEPLOY / "helm/strom"
    values = "zookeeper.address=zk:2181,remoteStorage.url=s3://a,security.secret=passwords,security.tlsSecret=certificate"
    assert "kafka" not in run_tool(helm, "template", chart, "--set", values).lower()
    rendered = run_tool(helm, "template", chart, "--set", f"{values},kafka.enabled=true")
    assert "security.protocol.map: INTERNAL:SASL,CLIENT:SASL,KAFKA:SASL\n" in rendered
    assert "security.ssl.enabled.listeners: INTERNAL,CLIENT,KAFKA\n" in rendered
    assert rendered.count("KAFKA://$host:9092") == 1
    # An upgrade with --reuse-values has no default for kafka.tls.
    for tls, listeners in (("null", "INTERNAL,CLIENT,KAFKA"), ("false", "INTERNAL,CLIENT")):
        rendered = run_tool(helm, "template", chart, "--set", f"{values},kafka.enabled=true,kafka.tls={tls}")
        assert f"security.ssl.enabled.listeners: {listeners}\n" in rendered


def test_the_secured_compose_file_leaves_no_listener_open():
    [bound] = re.findall(r"^bind.listeners: (.*)", (DEPLOY / "cluster.yaml").read_text(), re.M)
    assert re.findall(r"(\w+)://", bound) == re.findall(r"(\w+):SASL", (DEPLOY / "secure.yaml").read_text())


def dashboard_queries():
    dashboard = json.loads((DEPLOY / "grafana/strom.json").read_text())
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
    for variable in dashboard["templating"]["list"]:
        if found := re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]):
            queries.append(f"count by ({found[2]}) ({found[1]}) unless on ({found[2]}) vector(1)")  # only if the label is set
    return [re.sub(r"\$\w+", lambda name: VARIABLES[name[0]], query) for query in queries]


def has_data(port, query):
    url = f"http://127.0.0.1:{port}/api/v1/query?{urllib.parse.urlencode({'query': query})}"
    with urllib.request.urlopen(url, timeout=10) as response:
        return any(series["value"][1] != "NaN" for series in json.load(response)["data"]["result"])


def start_prometheus(cluster):
    """Returns its port. It stops with the cluster."""
    targets = [cluster.http_address(name) for name in ["coordinator", *cluster.tablet_servers()]]
    scrape = {"job_name": "strom", "scrape_interval": "1s", "static_configs": [{"targets": targets}]}
    config, port = cluster.home / "prometheus.json", free_port()
    config.write_text(json.dumps({"scrape_configs": [scrape]}))
    flags = [f"--config.file={config}", f"--storage.tsdb.path={cluster.home}/tsdb", f"--web.listen-address=127.0.0.1:{port}"]
    cluster.launch("prometheus", [prometheus_program("prometheus"), *flags])
    poll(lambda: "ready to receive web requests" in cluster.log("prometheus"), "Prometheus has not started")
    return port


@pytest.mark.full
def test_every_dashboard_query_and_alert_metric_has_data(make_cluster, tmp_path):
    tiering = {"log.segment.file-size": "4kb", "remote.log.task-interval-duration": "200ms"}
    tiering |= {"datalake.format": "iceberg", "strom.lake.tiering": "builtin"}
    cluster = make_cluster({**tiering, "strom.http.listen": "localhost:0", "strom.backup.dir": str(tmp_path / "backup")})
    port = start_prometheus(cluster)
    lake = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1s"]
    strom(cluster, "table", "create", "events", "--column", "k BIGINT", "--set", "table.replication.factor=3", *lake)
    strom(cluster, "table", "create", "keyed", "--column", "k BIGINT", "--primary-key", "k")
    strom(cluster, "ingest", "create", "typed", "--topics", ".*")
    strom(cluster, "ingest", "create", "copy", "--tables", "fluss.keyed", "--mode", "mirror")
    pending = {*dashboard_queries(), *re.findall(r"\b(?:fluss|process|strom)_\w+", ALERTS)}
    pending.remove("fluss_tabletserver_tls_certificateExpiryTime")  # only with TLS, whose tests read it

    def all_have_data():
        write(cluster, "append", "events", [{"k": hash((k, k))} for k in range(1000)])
        write(cluster, "upsert", "keyed", [{"k": 1}])
        strom(cluster, "lookup", "keyed", 1)
        scan(cluster, "events", "--limit", 1)
        scan(cluster, "keyed", "--changelog", "--group", "audit")
        pending.difference_update([query for query in pending if has_data(port, query)])
        return not pending

    try:
        poll(all_have_data, "some queries have no data", 90)
    finally:
        print("without data:", *pending, sep="\n")
