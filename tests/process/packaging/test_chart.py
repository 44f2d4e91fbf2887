"""The Helm chart's values, and its pods as processes through an upgrade and a restore."""

import http.server
import json
import re
import shutil
import signal
import ssl
import subprocess
import threading

import pytest

from harness import poll
from helm_release import ADDRESSES, CHART, Pod, Release, render
from server import BINARY, ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]

ON_S3 = {"remoteStorage": {"url": "s3://bucket/data"}}
ROLES = ("metadata", "coordinator", "tablet")
ZONE = "topology.kubernetes.io/zone"
SECURED = {
    "remoteStorage": {"existingClaim": "remote"},
    "backup": {"existingClaim": "backup"},
    "security": {"secret": "secrets", "tlsSecret": "secrets"},
    "metadata": {"tlsSecret": "etcd"},
    "config": {"server": {"data-disk.write-limit-ratio": 1}},
}


def options_of(objects):
    return dict(re.findall(r"(?m)^(\S+): ?(.*)", objects["ConfigMap", "strom"]["data"]["server.yaml"]))


def pods_of(objects):
    templates = [one["spec"]["template"] for (kind, _), one in objects.items() if kind in ("StatefulSet", "Job")]
    return {one["metadata"]["labels"]["app.kubernetes.io/component"]: one for one in templates}


def test_nested_options_are_flattened():
    given = {"strom.backup.dir": "s3://b", "default.replication.factor": "2", "strom.shards": "3", "kafka.enabled": "false"}
    given |= {"max.bucket.num": "1000000", "tablet-server.rack": "a", "strom.etcd.quota": "3gb"}
    nested = render(ON_S3, *(f"config.{key}={value}" for key, value in given.items()))
    assert given.items() <= options_of(nested).items()
    assert nested == render(ON_S3 | {"config": given})
    assert not re.search("shards|rack", str(pods_of(nested)["tablet"]))
    mixed = options_of(render(ON_S3 | {"config": {"remote": {"data.dirs": ["s3://a", "s3://b"], "unset": None}}}))
    assert mixed["remote.data.dirs"] == "s3://a,s3://b"
    assert "remote.unset" not in mixed


def test_the_defaults_switch_may_be_a_number():
    for objects in (render(ON_S3, "config.strom.defaults=0.5"), render(ON_S3 | {"config": {"strom.defaults": 0.5}})):
        assert options_of(objects)["strom.defaults"] == "0.5"
    assert "strom.defaults" not in options_of(render(ON_S3))


@pytest.mark.parametrize(
    ("setting", "error"),
    [
        (r"config.a.b=1,config.a\.b=2", "two values for a.b"),
        ("backup.url=s3://bucket/data/backup", "outside remoteStorage"),
        ("remoteStorage.url=abfs://c@a.dfs.core.windows.net/d,backup.url=abfss://c@a.dfs.core.windows.net/d/b", "outside remote"),
        ("remoteStorage.url=hdfs://namenode/data", "invalid remoteStorage.url"),
        ("backup.url=/backup", "invalid backup.url"),
        ("backup.url=s3://b,backup.existingClaim=b", "at most one"),
        ("lake.tiering=true", "invalid lake.tiering"),
        ("tablet.isrWait=600", "invalid tablet.isrWait"),
        ("restore.enabled=no", "invalid restore.enabled"),
        ("zones.readNodes=no", "invalid zones.readNodes"),
        ("security.secrets=a", "unknown value security.secrets"),
        ("backup.url=s3a://bucket/data/backup", "outside remoteStorage"),
        ("remoteStorage.url=/var/lib/strom/remote", "invalid remoteStorage.url"),
        ("restore.enabled=true,restore.args=--accept-loss", "invalid restore.args"),
        ("extraEnv.A=b", "invalid extraEnv"),
        ("tablet.extraEnv[0].name=A,tablet.extraEnv[0].value=1", "variable A"),
    ],
)
def test_invalid_values_are_refused(setting, error):
    with pytest.raises(ValueError, match=error):
        render(ON_S3, setting)


def test_an_upgrade_from_the_first_release_changes_no_immutable_field():
    """With --reuse-values, the newer values are absent."""
    newer = ["backup", "restore", "lake", "zones", "tablet.isrWait", "extraEnv", "extraVolumes", "extraVolumeMounts"]
    assert render(ON_S3, *(f"{key}=null" for key in newer)) == render(ON_S3)
    objects = render(ON_S3, "backup.existingClaim=b,zones.readNodes=true,zones.required=true,restore.enabled=true")
    for role, size in zip(ROLES, ("8Gi", None, "50Gi"), strict=True):
        labels = {f"app.kubernetes.io/{key}": "strom" for key in ("name", "instance")} | {"app.kubernetes.io/component": role}
        expected = {"serviceName": "strom-headless", "podManagementPolicy": "Parallel", "selector": {"matchLabels": labels}}
        if size:
            claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
            expected["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
        spec = objects["StatefulSet", f"strom-{role}"]["spec"]
        assert {key: spec[key] for key in spec.keys() - {"replicas", "template", "minReadySeconds"}} == expected


def test_the_built_in_worker_does_not_displace_a_tiering_job(tmp_path):
    assert options_of(render(ON_S3))["strom.lake.tiering"] == "builtin"
    assert "strom.lake.tiering" not in options_of(render(ON_S3, "config.datalake.format=paimon"))
    chart = shutil.copytree(CHART, tmp_path / "strom")
    file = chart / "templates/_helpers.tpl"  # Without Kubernetes, a value stands in for the installed ConfigMap.
    file.write_text(re.sub(r"lookup .* }}", 'dict "data" (dict "server.yaml" .Values.installed) }}', file.read_text()))
    modes = {"a: b": None, "a: b,lake.tiering=builtin": "builtin", "strom.lake.tiering: builtin": "builtin"}
    for installed, mode in modes.items():
        assert options_of(render(ON_S3, f"installed={installed}", chart=chart)).get("strom.lake.tiering") == mode


def test_each_role_is_spread_over_zones():
    for required, action in (("false", "ScheduleAnyway"), ("true", "DoNotSchedule")):
        objects = render(ON_S3, f"zones.required={required}")
        for role in ROLES:
            selector = objects["StatefulSet", f"strom-{role}"]["spec"]["selector"]
            expected = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": action, "labelSelector": selector}
            assert pods_of(objects)[role]["spec"]["topologySpreadConstraints"] == [expected]


def test_extra_variables_and_volumes_reach_their_roles_and_the_job():
    def extras(name):
        return {f"extra{kind}": [{"name": f"for-{name}"}] for kind in ("Env", "EnvFrom", "Volumes", "VolumeMounts")}

    values = ON_S3 | extras("all") | {role: extras(role) for role in ROLES}
    objects = render(values, "restore.enabled=true,remoteStorage.credentialsSecret=keys,restore.args={--accept-loss}")
    pods, both = pods_of(objects), ["all", "coordinator"]
    for role, names in {"metadata": ["metadata"], "tablet": ["all", "tablet"], "coordinator": both, "restore": both}.items():
        [container] = pods[role]["spec"]["containers"]
        for items in (container["env"], container["envFrom"], container["volumeMounts"], pods[role]["spec"]["volumes"]):
            assert re.findall(r"for-(\w+)", str(items)) == names
        assert ({"secretRef": {"name": "keys"}} in container["envFrom"]) == (role != "metadata")
    assert pods["restore"]["spec"]["containers"][0]["command"][-2:] == ["--dry-run", "--accept-loss"]
    [admitted] = objects["NetworkPolicy", "strom-metadata"]["spec"]["ingress"][0]["from"]
    assert admitted["podSelector"]["matchLabels"].items() <= pods["restore"]["metadata"]["labels"].items()
    assert [kind for kind, _ in objects.keys() - render(values, "restore.enabled=true").keys()] == ["Job"]


class Nodes(http.server.BaseHTTPRequestHandler):
    """Serves Kubernetes's nodes, some of them indented."""

    def do_GET(self):
        number = int(self.path.removeprefix("/api/v1/nodes/node-"))
        node = {"annotations": {"applied": json.dumps({ZONE: "old"})}, "labels": {f"x.{ZONE}": "x", ZONE: f"read-{number}"}}
        body = json.dumps({"metadata": node}, indent=number or None).encode()
        self.send_response(200 if self.headers["Authorization"] == "Bearer abc" else 401)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def release(tmp_path):
    for name in ("secrets", "etcd", "kubernetes-api"):
        subprocess.run([ROOT / "deploy/make_secrets", tmp_path / name, *ADDRESSES.values()], check=True)
    (tmp_path / "kubernetes-api/token").write_text("abc")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "kubernetes-api/tls.crt", tmp_path / "kubernetes-api/tls.key")
    with Release(tmp_path, SECURED) as made, http.server.HTTPServer(("127.0.0.1", made.ports[443]), Nodes) as api:
        api.socket = context.wrap_socket(api.socket, server_side=True)
        threading.Thread(target=api.serve_forever, daemon=True).start()
        yield made
        api.shutdown()


def as_admin(release, *words, stdin=""):
    secrets = release.directory / "secrets"
    servers = ",".join(f"{ADDRESSES[f'strom-tablet-{n}']}:{release.ports[9123]}" for n in range(3))
    login = {"SERVER": servers, "TLS_CA": secrets / "ca.crt", "USER": "admin", "PASSWORD_FILE": secrets / "admin.password"}
    variables = {f"STROM_{key}": value for key, value in login.items()}
    return subprocess.check_output([BINARY, *words], input=stdin, env=variables, text=True, timeout=120)


def create_table(release, *flags):
    as_admin(release, "table", "create", "t", "--column", "k INT", "--primary-key", "k", "--buckets", "3", *flags)


def add_rows(release, keys):
    added = range(len(keys), len(keys) + 100)
    as_admin(release, "upsert", "t", "--format", "csv", stdin="\n".join(map(str, ["k", *added])))
    keys += added


def stored_keys(release):
    return sorted(json.loads(line)["k"] for line in as_admin(release, "scan", "t", "--output", "json").splitlines())


def racks(release):
    return re.findall(r'"rack": ?"([^"]+)"', as_admin(release, "cluster", "status", "--output", "json"))


def in_sync(release):
    return json.loads(as_admin(release, "cluster", "health", "--output", "json"))["in_sync"]


def test_a_node_without_the_zone_label_is_reported(release):
    template = pods_of(render(SECURED, "zones.readNodes=true,zones.label=room"))["tablet"]
    with pytest.raises(AssertionError, match="node node-0 has no label room"):
        Pod(release, "strom-tablet-0", template).start()


def test_a_rolling_upgrade_leaves_every_isr_complete_before_the_next_pod(release):
    release.upgrade()
    assert racks(release) == []
    create_table(release)
    keys = []
    add_rows(release, keys)

    def check():
        assert in_sync(release) == 9
        add_rows(release, keys)

    release.upgrade("zones.readNodes=true", after_each=check)
    assert racks(release) == ["read-0", "read-1", "read-2"]
    release.upgrade("config.strom.etcd.quota=3gb", after_each=lambda: add_rows(release, keys))
    assert stored_keys(release) == keys == list(range(1200))
    assert not [pod.name for pod in release.pods.values() if "unknown configuration keys" in pod.log.read_text()]


def test_a_pod_waits_for_its_isrs_but_not_for_a_missing_server(release):
    release.upgrade("config.strom.etcd.session-timeout=5min,config.strom.stall.timeout=0s")
    create_table(release)
    keys = []
    add_rows(release, keys)
    first, second, third = (release.pods[f"strom-tablet-{n}"] for n in range(3))
    third.stop()
    add_rows(release, keys)
    second.process.send_signal(signal.SIGSTOP)  # Its buckets keep their leader, which admits no follower.
    third.start()
    poll(lambda: third.probe("/ready?isr_wait=1ms") == 200, "the wait has no limit", 90, 0.2)
    assert (third.probe(), third.probe("/ready?isr_wait=soon")) == (503, 400)
    poll(lambda: third.probe() == 503 and "has not rejoined the ISR" in third.log.read_text(), "no reason is logged", 60, 0.2)
    second.process.send_signal(signal.SIGCONT)
    third.await_ready()
    poll(lambda: in_sync(release) == 9, "the ISRs are incomplete", 60, 0.2)

    for pod in (third, second, first):
        pod.stop()
    third.start().await_ready()  # Its buckets have no leader.
    first.start().await_ready()
    add_rows(release, keys)
    assert stored_keys(release) == keys


def test_the_manuals_restore_brings_back_a_cluster_that_lost_every_disk(release):
    page = (ROOT / "docs/operations/containers.md").read_text()
    rehearse, restore, resume = re.findall(r"helm upgrade .* --set (restore\S+)", page)
    release.zones = {f"strom-tablet-{n}": f"zone-{n}" for n in range(3)}
    release.upgrade()
    assert racks(release) == list(release.zones.values())
    create_table(release, "--set", "table.datalake.enabled=true")
    keys = []
    add_rows(release, keys)
    assert "snapshot" in as_admin(release, "lake", "sync", "t")
    add_rows(release, keys)
    as_admin(release, "backup", "now")

    release.upgrade(rehearse)
    assert sorted(release.pods) == [f"strom-metadata-{n}" for n in range(3)]
    assert re.search(r"restored +false", release.run_job())
    while release.pods:
        release.pods.popitem()[1].stop()
    for claim in release.directory.glob("claims/data-*"):
        shutil.rmtree(claim)
    release.upgrade(restore)
    assert re.search(r"restored +true", release.run_job())
    release.upgrade(resume)
    assert release.objects == render(SECURED)
    add_rows(release, keys)
    assert stored_keys(release) == keys
