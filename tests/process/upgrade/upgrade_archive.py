"""Upgrade fixtures: archives of the directories of a stopped server or cluster."""

import pathlib
import sys
import tarfile

FIXTURES = pathlib.Path(__file__).resolve().parent / "fixtures"
# Snapshots and lake metadata record absolute paths. This one follows the working directory of each process, so a fixture can
# be unpacked anywhere.
REMOTE = "/proc/self/cwd/remote"


def refuse_to_overwrite(fixture):
    if fixture.exists():
        sys.exit(f"{fixture} exists. It holds what a release wrote, so add a fixture for a new format instead of replacing it.")


def pack(directory, fixture, modified_s=0, names=("data", "remote")):
    """Leaves out RocksDB's diagnostic logs and the owner's name. The fixture's suffix selects the compression."""

    def portable(member):
        member.uid, member.gid, member.uname, member.gname, member.mtime = 0, 0, "", "", modified_s
        return None if "/LOG" in member.name else member

    with tarfile.open(fixture, f"x:{fixture.suffix.removeprefix('.')}") as archive:
        for name in names:
            archive.add(f"{directory}/{name}", name, filter=portable)


def unpack(fixture, directory):
    with tarfile.open(fixture) as archive:
        archive.extractall(directory)
