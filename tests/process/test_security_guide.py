"""Runs the commands of docs/security.md as they are, except for ports and the path of the installed files."""

import os
import pathlib
import re
import signal
import subprocess

from server import BINARY, ROOT, free_port

GUIDE = (ROOT / "docs/security.md").read_text()
# The disk of the tests may be fuller than a server accepts.
DISK = "server.data-disk.write-limit-ratio: 1\nauthorizer.enabled"


def run_section(title, directory, ports=None):
    """Returns the output of the section's `sh` blocks, which run in one shell. Their servers end with it."""
    section = GUIDE.partition(f"\n## {title}\n")[2].partition("\n## ")[0]
    script = "".join(re.findall(r"```sh\n(.*?)```", section, re.S)).replace("authorizer.enabled", DISK)
    ports = {port: free_port() for port in re.findall(r"\b9[12]\d\d\b", script)} | (ports or {})
    script = re.sub(r"\b\d{4}\b", lambda number: str(ports.get(number[0], number[0])), script)
    script = script.replace("/usr/share/strom/", f"{ROOT}/deploy/")
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("STROM_", "XDG_"))}
    variables = {**inherited, "PATH": f"{pathlib.Path(BINARY).parent}:{os.environ['PATH']}", "HOME": str(directory)}
    with (directory / "output").open("w") as output:
        command = ["bash", "-e", "-c", script]
        shell = subprocess.Popen(command, cwd=directory, env=variables, stdout=output, stderr=output, start_new_session=True)
    try:
        status = shell.wait(120)
    finally:
        os.killpg(shell.pid, signal.SIGKILL)
    text, logs = (directory / "output").read_text(), "".join(log.read_text() for log in directory.glob("*.log"))
    assert status == 0, text + logs
    passwords = [path.read_text().strip() for path in directory.rglob("*.password")]
    assert passwords and not [password for password in passwords if password in text + logs]
    return text, logs


def test_a_single_server(tmp_path):
    output, _ = run_section("A single server", tmp_path)
    assert re.search(r"^ *1 +paid$", output, re.M)
    assert "User:alice" in output and "DROP" in output
    assert '"values":["1","paid"]' in output
    assert '"status":401' in output


def test_a_cluster(tmp_path):
    output, logs = run_section("A cluster", tmp_path, {"2379": free_port(), "2380": free_port()})
    assert "starting etcd member=a url=https://" in logs
    assert re.search(r"^ *1 +paid$", output, re.M)
    assert "fluss_coordinator_activeTabletServerCount" in output
    assert "unknown configuration keys" not in logs
