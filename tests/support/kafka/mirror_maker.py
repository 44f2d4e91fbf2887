"""MirrorMaker 2 as a process, with the settings that the manual gives."""

import contextlib
import re
import subprocess

from kafka_broker import SMALL_JVM, java_command, write_properties
from server import ROOT

SECTION = (ROOT / "docs/reference/kafka.md").read_text().split("## Copy topics with MirrorMaker 2")[1]
OWN_TOPICS = ["checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage"]


@contextlib.contextmanager
def mirror_maker(source, target, directory, further, jvm=SMALL_JVM):
    """Yields the process, which copies from one Kafka address to the other. `further` has more settings, such as `topics`."""
    settings = dict(line.split(" = ") for line in re.search(r"```properties\n(.*?)\n```", SECTION, re.DOTALL)[1].splitlines())
    settings |= {"old.bootstrap.servers": source, "strom.bootstrap.servers": target, "plugin.discovery": "service_load"}
    settings |= {"replication.factor": 1} | {f"{name}.replication.factor": 1 for name in OWN_TOPICS}
    config = write_properties(directory / "mirror.properties", settings | further)
    command = java_command("org.apache.kafka.connect.mirror.MirrorMaker", config, "--clusters", "strom", jvm=jvm, pom="mirror")
    with (directory / "mirror.log").open("wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            yield process
        finally:
            process.kill()
