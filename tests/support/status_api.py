"""What a server reports about itself: the status APIs as dictionaries, health and metrics."""

import json
import re
import struct

import wire
from cli import run, strom
from harness import poll
from server import ROOT, read_page

KEYS = {"Cluster": 20003, "Server": 20004, "Table": 20005, "Bucket": 20006, "Replica": 20007}
_FILES = ("common", "backup", "status")
_SOURCE = re.sub(r"//.*", "", "".join((ROOT / f"src/rpc/proto/{name}.proto").read_text() for name in _FILES))
MESSAGES = {
    name: re.findall(r"(required|optional|repeated) (\w+) (\w+) = (\d+)", body)
    for name, body in re.findall(r"message (\w+) \{(.*?)\}", _SOURCE, re.DOTALL)
}


def encode(message, values):
    fields = {name: (kind, int(number)) for _, kind, name, number in MESSAGES[message]}
    body = b""
    for name, value in values.items():
        kind, number = fields[name]
        for one in value if isinstance(value, list) else [value]:
            if kind in MESSAGES:
                body += wire.blob(number, encode(kind, one))
            else:
                body += wire.text(number, one) if kind == "string" else wire.number(number, one)
    return body


def _varints(data):
    at = 0
    while at < len(data):
        value, at = wire.read_varint(data, at)
        yield value


def _decode_value(kind, raw):
    if kind in MESSAGES:
        return [decode(kind, raw)]
    if kind == "string":
        return [raw.decode()]
    if kind == "double":
        return list(struct.unpack("<d", raw))
    return [raw] if isinstance(raw, int) else list(_varints(raw))


def decode(message, data):
    """Absent optional fields are left out."""
    raw, at = {}, 0
    while at < len(data):
        tag, at = wire.read_varint(data, at)
        value, end = (8, at) if tag & 7 == 1 else wire.read_varint(data, at)
        at = end + (value if tag & 7 else 0)
        raw.setdefault(tag >> 3, []).append(bytes(data[end:at]) if tag & 7 else value)
    result = {}
    for rule, kind, name, number in MESSAGES[message]:
        values = [value for one in raw.get(int(number), []) for value in _decode_value(kind, one)]
        if rule == "repeated" or values:
            result[name] = values if rule == "repeated" else values[-1]
    return result


def status(port, subject, **request):
    """status(port, "Bucket", unhealthy_only=True)"""
    with wire.Client(port, timeout=30) as client:
        client.send(KEYS[subject], encode(f"Get{subject}StatusRequest", request))
        response = client.receive()
    if response[0] != 0:
        wire.answer(response)  # raises the error
    return decode(f"Get{subject}StatusResponse", response[2])


def table_path(name):
    return {"database_name": "fluss", "table_name": name}


class Metrics:
    """One scrape of an HTTP port, or the `text` of one."""

    def __init__(self, port=None, text=None):
        self.text = read_page(port, "metrics") if text is None else text
        self.series = [
            (name, dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value))
            for name, labels, value in re.findall(r"^(\w+)(\{.*\}|) (\S+)$", self.text, re.MULTILINE)
        ]

    def all(self, name, **labels):
        """The labels and value of each matching series. The prefix fluss_tabletserver_ may be left out."""
        names = (name, "fluss_tabletserver_" + name)
        return [(found, value) for one, found, value in self.series if one in names and labels.items() <= found.items()]

    def sum(self, name, **labels):
        return sum(value for _, value in self.all(name, **labels))

    def one(self, name, **labels):
        """The value of the only matching series."""
        found = self.all(name, **labels)
        assert len(found) == 1, f"expected one series of {name} with {labels}, found {found}"
        return found[0][1]


def metric(port, name, **labels):
    return Metrics(port).one(name, **labels)


def health(target):
    """The report of `strom cluster health`, which must succeed."""
    return json.loads(strom(target, "cluster", "health", "--output", "json"))


def health_status(target):
    """Returns "green", "yellow" or "red", or None if the command fails."""
    done = run(target, "cluster", "health", "--output", "json")
    return json.loads(done.stdout)["status"] if done.returncode == 0 else None


def wait_for_health(target, expected):
    poll(lambda: health_status(target) == expected, f"health is not {expected}", 60)


def is_green(target, *flags):
    return run(target, "cluster", "health", "--check", *flags).returncode == 0


def issues_in(report):
    """Maps each issue code of a health report to its messages, one per line."""
    found = {}
    for issue in report["issues"]:
        found.setdefault(issue["code"], []).append(issue["message"])
    return {code: "\n".join(messages) for code, messages in found.items()}


def issues(target):
    """Omits the notice of set_aside_notices(), which outlasts a repair by days."""
    return {code: text for code, text in issues_in(status(target.port, "Cluster")).items() if code != "rows_set_aside"}


def set_aside_notices(target):
    return issues_in(status(target.port, "Cluster")).get("rows_set_aside", "")


def health_issues(port):
    """The codes of the reasons why the cluster is not green."""
    return [issue["code"] for issue in status(port, "Cluster").get("issues", []) if issue["code"] != "rows_set_aside"]


def await_issue(target, code, *phrases):
    def is_reported():
        messages = issues(target).get(code)
        return messages is not None and all(phrase in messages for phrase in phrases)

    poll(is_reported, f"health does not report {code} with {phrases}", 60)


def await_green(target):
    poll(lambda: not issues(target), "the cluster does not become green", 90)
