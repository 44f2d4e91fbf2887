"""Renders the chart with Helm, and runs its pods as processes. A pod gets a loopback address, and a volume a directory."""

import collections
import contextlib
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import tempfile
import urllib.error
import urllib.request

from deploy_tools import conda_program
from harness import poll
from ports import free_port
from server import BINARY, ROOT

CHART = ROOT / "deploy/helm/strom"
DOMAIN = ".strom-headless.default.svc.cluster.local"
POD_NAMES = [f"strom-{role}-{n}" for role in ("metadata", "coordinator", "tablet") for n in range(3)]
ADDRESSES = {name: f"127.0.0.{number}" for number, name in enumerate(POD_NAMES, 1)}


def helm_template(chart, *arguments, stdin=""):
    command = [conda_program("helm", "kubernetes-helm"), "template", "strom", chart, "--namespace", "default", *arguments]
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise ValueError(done.stderr)
    return done.stdout


def render(values, *settings, chart=CHART):
    """Returns the objects by kind and name. `settings` are arguments of --set. Helm's refusal is a ValueError."""
    text = helm_template(chart, "--values", "-", *(f"--set={one}" for one in settings), stdin=json.dumps(values))
    with tempfile.TemporaryDirectory() as directory:  # A second chart makes Helm's own parser convert the YAML.
        parser = pathlib.Path(directory)
        shutil.copy(CHART / "Chart.yaml", parser)
        (parser / "templates").mkdir()
        (parser / "templates/json.yaml").write_text("{{ range .Values.texts }}\n---\n{{ fromYaml . | toJson }}{{ end }}")
        text = helm_template(parser, "--values", "-", stdin=json.dumps({"texts": re.split("(?m)^---$", text)}))
    return {(one["kind"], one["metadata"]["name"]): one for one in map(json.loads, re.findall('(?m)^{".*', text))}


class Pod:
    def __init__(self, release, name, template):
        self.release, self.name, self.template, self.process = release, name, template, None
        self.address, self.log = ADDRESSES.get(name, "127.0.0.1"), release.directory / f"{name}.log"
        self.scratch = pathlib.Path(tempfile.mkdtemp(prefix=name, dir=release.directory))
        [self.container] = template["spec"]["containers"]

    def start(self):
        for container in self.template["spec"].get("initContainers", []):
            assert self.launch(container).wait(60) == 0, self.log.read_text()
        self.process = self.launch(self.container)
        return self

    def stop(self):
        self.process.terminate()
        assert self.process.wait(120) == 0

    def _volume(self, name):
        """Returns its directory, and the files to write there."""
        match next((one for one in self.template["spec"]["volumes"] if one["name"] == name), None):
            case None:
                return self.release.directory / f"claims/{name}-{self.name}", {}
            case {"persistentVolumeClaim": {"claimName": claim}}:
                return self.release.directory / "claims" / claim, {}
            case {"secret": {"secretName": secret}}:
                return self.release.directory / secret, {}
            case {"projected": _}:
                return self.release.directory / name, {}
            case {"configMap": {"name": source}}:
                return self.scratch / name, self.release.objects["ConfigMap", source]["data"]
        return self.scratch / name, {}

    def _variable(self, entry):
        fields = {"metadata.name": self.name, "spec.nodeName": f"node-{self.name[-1]}", "requests.cpu": "1"}
        fields["metadata.labels['topology.kubernetes.io/zone']"] = self.release.zones.get(self.name, "")
        match entry.get("valueFrom"):
            case {"fieldRef": {"fieldPath": field}} | {"resourceFieldRef": {"resource": field}}:
                return fields[field]
        return entry["value"]

    def launch(self, container):
        volumes = {mount["mountPath"]: self._volume(mount["name"]) for mount in container["volumeMounts"]}
        ports = self.release.ports
        places = {path: str(directory) for path, (directory, _) in volumes.items()}
        places |= {f":{port}": f":{ports[port]}" for port in (9122, 9123, 9249, 2379, 2381)}
        places |= {"0.0.0.0": self.address, f"$POD_NAME{DOMAIN}": self.address, "kubernetes.default.svc": self.release.api}
        for name, address in ADDRESSES.items():
            places |= {name + DOMAIN: address, f"={name}{DOMAIN}": f"={address}:{ports[2379]}:{ports[2380]}"}

        def adapt(text):
            return re.sub(f"({'|'.join(map(re.escape, places))})(?![\\w-])", lambda found: places[found[0]], text)

        for directory, files in volumes.values():
            directory.mkdir(parents=True, exist_ok=True)
            for name, text in files.items():  # In Kubernetes, a member takes its name from the pod's host name.
                (directory / name).write_text(f"{adapt(text)}\nstrom.etcd.name: {self.name}\n")
        variables = {entry["name"]: adapt(self._variable(entry)) for entry in container["env"] or []}
        variables |= {"PATH": f"{pathlib.Path(BINARY).parent}:{os.environ['PATH']}", "AWS_EC2_METADATA_DISABLED": "true"}
        variables["STROM_LAKE_CACHE_DIR"] = adapt("/tmp")  # as in the image
        with self.log.open("w") as log:
            words = list(map(adapt, container["command"]))
            process = subprocess.Popen(words, env=variables, cwd=self.scratch, stdout=log, stderr=log)
        self.release.callback(process.wait)
        self.release.callback(process.kill)
        return process

    def probe(self, path=None):
        """Returns the HTTP status of the readiness probe, or of another path, or None without a response."""
        assert self.process.poll() is None, f"{self.name} has exited"
        request = self.container["readinessProbe"]["httpGet"]
        [port] = [self.release.ports[one["containerPort"]] for one in self.container["ports"] if one["name"] == request["port"]]
        url = f"{request.get('scheme', 'HTTP').lower()}://{self.address}:{port}{path or request['path']}"
        unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # The kubelet verifies no certificate either.
        unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
        try:
            with urllib.request.urlopen(url, timeout=10, context=unverified) as response:
                return response.status
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return None

    def await_ready(self):
        def is_ready():
            # The kubelet restarts a server that has given up on a slow etcd.
            if self.process.poll() == 1 and "is unavailable" in self.log.read_text():
                self.process = self.launch(self.container)
            return self.probe() == 200

        poll(is_ready, f"{self.name} is not ready", 180, 0.2)


class Release(contextlib.ExitStack):
    """Secrets are the subdirectories of `directory`, and volume claims those of `directory`/claims."""

    def __init__(self, directory, values):
        super().__init__()
        self.directory, self.values, self.settings = directory, values, []
        self.objects, self.pods, self.zones = {}, {}, {}
        self.ports = collections.defaultdict(free_port)
        self.api = f"127.0.0.1:{self.ports[443]}"
        self.callback(lambda: print(*(f"{log}\n{log.read_text()[-2500:]}" for log in sorted(directory.glob("*.log"))), sep="\n"))

    def upgrade(self, *settings, after_each=lambda: None):
        """Acts like `helm upgrade --install --reuse-values --wait`: replaces a changed pod once the previous one is ready."""
        self.settings += settings
        self.objects = render(self.values, *self.settings)
        sets = {name: one["spec"] for (kind, name), one in self.objects.items() if kind == "StatefulSet"}
        wanted = {f"{name}-{n}": spec["template"] for name, spec in sets.items() for n in range(spec["replicas"])}
        for name in sorted(self.pods.keys() - wanted.keys(), reverse=True):
            self.pods.pop(name).stop()
        for name in sorted(wanted.keys() - self.pods.keys()):
            self.pods[name] = Pod(self, name, wanted[name]).start()
        for pod in self.pods.values():
            pod.await_ready()
        for name in sorted(wanted, reverse=True):
            if self.pods[name].template != wanted[name]:
                self.pods[name].stop()
                self.pods[name] = Pod(self, name, wanted[name]).start()
                self.pods[name].await_ready()
                after_each()

    def run_job(self):
        """Returns the output of the only Job, which must succeed."""
        [template] = [one["spec"]["template"] for (kind, _), one in self.objects.items() if kind == "Job"]
        pod = Pod(self, "job", template).start()
        assert pod.process.wait(120) == 0
        return pod.log.read_text()
