"""Runs the pages that set up secured servers as they are, except for addresses, paths and systemd."""

import os
import re
import subprocess

from confluent_kafka.admin import AdminClient

from harness import poll
from manual_site import follows
from server import ROOT

# The disk of the tests may be fuller than a server accepts.
FULL_DISK = {"authorizer.enabled": "server.data-disk.write-limit-ratio: 1\nauthorizer.enabled"}
HOSTS = {"a": "127.0.0.1", "b": "127.0.0.2", "c": "127.0.0.3"}
AMAZON_S3 = "s3.region: eu-west-1\ns3.assumed.role.arn: arn:aws:iam::123456789012:role/strom-reader"


def checked_logs(reader):
    """Returns the servers' logs, after checking that they report no unknown option and that nothing has printed a password."""
    logs = "".join(log.read_text() for log in reader.directory.glob("*.log"))
    passwords = [path.read_text().strip() for path in reader.directory.rglob("*.password")]
    assert passwords and not [password for password in passwords if password in reader.transcript + logs]
    assert "unknown configuration keys" not in logs
    return logs


@follows("operations/security")
def test_a_single_server(reader):
    reader.replacements |= FULL_DISK
    reader.run()
    assert "User:alice" in reader.transcript and "DROP" in reader.transcript
    assert "access denied" in checked_logs(reader)


class Machine:
    """A loopback address with system directories of its own. It stands in for systemd by running each unit's ExecStart."""

    def __init__(self, reader, name, server_id):
        self.reader, self.root, self.services = reader, reader.directory / name, {}
        self.variables = dict(reader.variables)
        (self.root / "etc/strom").mkdir(parents=True)
        self.replacements = {path: f"{self.root}{path}" for path in ("/etc/", "/etc/strom/", "/var/lib/")} | {
            "NAME=a HOST=a.example.com ID=0": f"NAME={name} HOST={HOSTS[name]} ID={server_id}",
            "root:strom": f"{os.getuid()}:{os.getgid()}",
            "systemctl ": "echo ",
        }
        defaults = (ROOT / "packaging/metadata.yaml").read_text()
        (self.root / "metadata.yaml").write_text(reader.adapt(defaults, self.replacements))

    def run(self, script):
        """Runs a script that ends with a systemctl command and prints nothing else."""
        match self.reader.shell(self.reader.adapt(script, self.replacements)).split():
            case ["enable", "--now", *units]:
                self.services |= {unit: self.start(unit) for unit in units}
            case ["stop", *units]:
                for unit in units:
                    self.services[unit].terminate()
                    self.services[unit].wait(120)
                    self.reader.processes.remove(self.services.pop(unit))
            case printed:
                raise AssertionError(f"unexpected output: {printed}")

    def start(self, unit):
        file = ROOT / f"packaging/{unit}.service"
        command = re.search("^ExecStart=/usr/bin/(.*)", file.read_text(), re.M)[1]
        command = command.replace(" /etc/", f" {self.root}/etc/").replace(" /usr/share/strom/", f" {self.root}/")
        with open(f"{self.root}-{unit}.log", "a") as log:
            arguments = ["sh", "-c", f"exec {command}"]
            process = subprocess.Popen(arguments, cwd=self.root, env=self.variables, stderr=log, start_new_session=True)
        self.reader.processes.append(process)
        return process


def check_kafka_and_the_lake(reader):
    """The guide configures both, but has no example for them."""
    secrets = reader.directory / "secrets"
    login = {"sasl.mechanism": "PLAIN", "sasl.username": "admin", "sasl.password": (secrets / "admin.password").read_text()}
    tls = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(secrets / "ca.crt")}
    kafka = AdminClient({"bootstrap.servers": reader.adapt("a.example.com:9092"), **login, **tls})
    assert sorted(kafka.list_topics(timeout=60).brokers) == [0, 1, 2]
    reader.shell("strom table create t --column 'n INT' --set table.datalake.enabled=true --set table.datalake.format=iceberg")
    assert "iceberg snapshot" in reader.shell(r"printf 'n\n1\n' | strom append t --format csv; strom lake sync t")


@follows("guides/run-in-production")
def test_a_production_cluster(minio, reader):
    reader.variables |= minio.environment()
    store = "\n".join(f"{key}: {value}" for key, value in minio.options().items() if key.startswith("s3."))
    reader.replacements |= {f"{name}.example.com": host for name, host in HOSTS.items()}
    reader.replacements |= {**FULL_DISK, "s3://acme-strom": minio.root("acme"), AMAZON_S3: store}
    reader.run(until="NAME=a")
    configure, start = reader.pending.pop(0).code, reader.pending.pop(0).code
    machines = [Machine(reader, name, server_id) for server_id, name in enumerate(HOSTS)]
    for machine in machines:
        machine.run(configure + start)
    reader.run(until="--principal prometheus")
    # The coordinator samples its gauges periodically, and the test can get here before the first sample.
    scrape = reader.adapt(reader.pending[0].code).rstrip()
    poll(lambda: reader.shell(f"{scrape} || true"), "the metrics do not count three servers", pause_s=0.5)
    reader.run(until="systemctl stop")
    assert re.search(r"^ *1 +paid$", reader.shell("strom scan invoices"), re.M)
    check_kafka_and_the_lake(reader)
    machines[-1].run(reader.pending.pop(0).code)
    reader.run()

    def is_green():
        return "green" in reader.shell("strom cluster health || true")

    assert not is_green()
    machines[-1].run(start)
    poll(is_green, "the cluster has not recovered", limit_s=90, pause_s=0.5)
    assert reader.shell("strom lookup invoices 2 --output json").strip() == '{"id":2,"state":"open"}'
    assert "starting etcd member=a url=https://" in checked_logs(reader)
    assert all(service.poll() is None for machine in machines for service in machine.services.values())
