"""Reads the latest KV snapshot of db.t with the RocksDB of a real Java client."""

import subprocess

from server import ROOT

RELEASES = ["1.0.0", "0.9.1-incubating"]


def read_with_java(server, release, temporary):
    program = [ROOT / "tools/java_program", release, ROOT / "tests/support/java"]
    class_path = subprocess.run(program, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    options = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.nio=ALL-UNNAMED"]
    command = ["java", *options, f"-Djava.io.tmpdir={temporary}", "-cp", class_path, "ReadSnapshot"]
    done = subprocess.run([*command, f"localhost:{server.port}", "db", "t"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return sorted(done.stdout.splitlines())
