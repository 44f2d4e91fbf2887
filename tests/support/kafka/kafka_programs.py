"""Kafka clients that are programs of their own. All but kcat take the arguments ADDRESS TOPIC, and then one of these scenarios:

    (nothing)                 sends the words of each input line with one idempotent producer, and prints `ok`
    read GROUP COUNT          prints the group's next COUNT committed records, and commits its offset
    copy GROUP COUNT TARGET   writes them to TARGET in a transaction that is aborted, and then in one that is committed

The topic has one partition. Aborted records get the prefix `aborted-`. GROUP_PROTOCOL=consumer selects KIP-848.
"""

import hashlib
import os
import pathlib
import shutil
import subprocess
import sys

from deploy_tools import conda_program
from installs import debian_prefix, installed
from kafka_broker import compiled_command
from server import ROOT

PROGRAMS = pathlib.Path(__file__).with_name("client_programs")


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


def librdkafka_command():
    return [sys.executable, PROGRAMS / "librdkafka_client.py"]


def java4_command():
    return compiled_command(PROGRAMS / "JavaClient.java")


def java3_command():
    return compiled_command(PROGRAMS / "JavaClient.java", pom="clients3")


def franz_command():
    return [_go_program("franz")]


def kafka_go_command():
    return [_go_program("segmentio")]


def sarama_command():
    return [_go_program("sarama")]


def aiokafka_command():
    prefix = subprocess.check_output([ROOT / "tools/python_env", PROGRAMS / "requirements.txt"], text=True).strip()
    return [f"{prefix}/bin/python", PROGRAMS / "aiokafka_client.py"]


def kafkajs_command():
    install = ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "kafkajs@2.2.4"]
    prefix = installed("kafkajs-2.2.4", lambda prefix: subprocess.run([*install, "--prefix", prefix], check=True))
    return ["env", f"NODE_PATH={prefix}/node_modules", "node", PROGRAMS / "kafkajs_client.cjs"]
