"""Kafka clients that are programs of their own: kcat, and one that uses franz-go."""

import hashlib
import os
import pathlib
import shutil
import subprocess

from deploy_tools import conda_program
from installs import debian_prefix, installed


def kcat_command():
    """Returns the command for Debian's kcat, whose librdkafka 2.0.2 is the oldest that is tested."""
    if found := shutil.which("kcat"):
        return [found]
    prefix = debian_prefix("kcat", "librdkafka1", "libyajl2", "libsasl2-2")
    return ["env", f"LD_LIBRARY_PATH={next(prefix.glob('usr/lib/*-linux-gnu'))}", prefix / "usr/bin/kcat"]


def franz_program():
    source = pathlib.Path(__file__).with_name("kafka_franz")
    digest = hashlib.sha256(b"".join(file.read_bytes() for file in sorted(source.iterdir()))).hexdigest()[:12]

    def build(prefix):
        command = [conda_program("go"), "-C", source, "build", "-buildvcs=false", "-o", prefix / "franz", "."]
        subprocess.run(command, env=os.environ | {"CGO_ENABLED": "0"}, check=True)

    return installed(f"franz-{digest}", build) / "franz"
