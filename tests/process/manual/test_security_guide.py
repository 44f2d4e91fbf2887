"""Runs the commands of docs/operations/security.md as they are, except for ports and the path of the installed files."""

import re

from manual_site import DEFAULT_PORTS, follows
from server import free_port

# The disk of the tests may be fuller than a server accepts.
DISK = "server.data-disk.write-limit-ratio: 1\nauthorizer.enabled"


def run_section(reader, name, until=None):
    """Runs examples with a directory, ports and variables of their own, and returns their output and their servers' logs."""
    home, variables = reader.directory, reader.variables
    directory = reader.directory = home / name
    directory.mkdir()
    reader.replacements |= {f":{port}": f":{free_port()}" for port in DEFAULT_PORTS} | {"authorizer.enabled": DISK}
    reader.transcript = ""
    reader.run(until)
    reader.directory, reader.variables = home, variables
    text, logs = reader.transcript, "".join(log.read_text() for log in directory.glob("*.log"))
    passwords = [path.read_text().strip() for path in directory.rglob("*.password")]
    assert passwords and not [password for password in passwords if password in text + logs]
    return text, logs


@follows("security")
def test_a_single_server_and_a_cluster(reader):
    output, _ = run_section(reader, "single", until="make_secrets")
    assert re.search(r"^ *1 +paid$", output, re.M)
    assert "User:alice" in output and "DROP" in output
    assert '"values":["1","paid"]' in output
    assert '"status":401' in output

    output, logs = run_section(reader, "cluster")
    assert "starting etcd member=a url=https://" in logs
    assert re.search(r"^ *1 +paid$", output, re.M)
    assert "fluss_coordinator_activeTabletServerCount" in output
    assert "unknown configuration keys" not in logs
