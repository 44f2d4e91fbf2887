"""Kafka clients that are programs of their own: kcat, franz-go, Sarama, aiokafka and KafkaJS."""

import hashlib
import os
import pathlib
import shutil
import subprocess

from deploy_tools import conda_program
from installs import debian_prefix, installed
from server import ROOT

LINE_PRODUCERS = pathlib.Path(__file__).with_name("line_producers")


def kcat_command():
    """Returns the command for Debian's kcat, whose librdkafka 2.0.2 is the oldest that is tested."""
    if found := shutil.which("kcat"):
        return [found]
    prefix = debian_prefix("kcat", "librdkafka1", "libyajl2", "libsasl2-2")
    return ["env", f"LD_LIBRARY_PATH={next(prefix.glob('usr/lib/*-linux-gnu'))}", prefix / "usr/bin/kcat"]


def _go_program(name):
    source = pathlib.Path(__file__).with_name(f"kafka_{name}")
    digest = hashlib.sha256(b"".join(file.read_bytes() for file in sorted(source.iterdir()))).hexdigest()[:12]

    def build(prefix):
        command = [conda_program("go"), "-C", source, "build", "-buildvcs=false", "-o", prefix / name, "."]
        subprocess.run(command, env=os.environ | {"CGO_ENABLED": "0"}, check=True)

    return installed(f"{name}-{digest}", build) / name


def franz_program():
    return _go_program("franz")


def sarama_command():
    return [_go_program("sarama")]


def aiokafka_command():
    prefix = subprocess.check_output([ROOT / "tools/python_env", LINE_PRODUCERS / "requirements.txt"], text=True).strip()
    return [f"{prefix}/bin/python", LINE_PRODUCERS / "aiokafka_producer.py"]


def kafkajs_command():
    install = ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "kafkajs@2.2.4"]
    prefix = installed("kafkajs-2.2.4", lambda prefix: subprocess.run([*install, "--prefix", prefix], check=True))
    return ["env", f"NODE_PATH={prefix}/node_modules", "node", LINE_PRODUCERS / "kafkajs_producer.cjs"]
