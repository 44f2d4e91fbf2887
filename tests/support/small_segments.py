"""Makes small remote segments with backups, and waits for their merges."""

from cli import strom, write
from harness import poll
from restoring import COLUMNS, ON_DEMAND, ONE_LOCAL, rows
from tiering import local_bases

ROUNDS = {**ON_DEMAND, "remote.log.task-interval-duration": "50ms"}
MERGE_SIZE = "strom.remote.merge-size"


def create(target, table, *arguments):
    strom(target, "table", "create", table, *COLUMNS, "--buckets", 1, *ONE_LOCAL, *arguments)


def trickle(target, first, end):
    """Gives the table `t` one remote segment per row."""
    for row in rows(first, end):
        write(target, "append", "t", [row])
        strom(target, "backup", "now")


def wait_until_only_remote(server, end):
    poll(lambda: local_bases(server.options["data.dir"], "t") == [end], "uploaded segments stay local")


def wait_for_fewer(target, files, limit):
    def are_deleted():
        strom(target, "backup", "now")  # Deletions wait for checkpoints.
        return len(files()) <= limit

    poll(are_deleted, "the small segments stay", 60, 0.2)
