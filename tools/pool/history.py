"""What the pool and the linters ask Git."""

import re
import subprocess
from pathlib import Path

from pool.records import LAST_PASSED, Record, read_records


def git(root: Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=True).stdout.strip()


def head(root: Path) -> str:
    return git(root, "rev-parse", "--short=10", "HEAD")


def commits_since(root: Path, commit: str) -> int | None:
    """Returns None if this clone does not have the commit."""
    try:
        return int(git(root, "rev-list", "--count", f"{commit}..HEAD", "--"))
    except subprocess.CalledProcessError:
        return None


def changed_paths(root: Path, revision: str) -> list[str]:
    """Includes uncommitted, untracked and deleted files, and both names of a moved file."""
    tracked = git(root, "diff", "-z", "--name-only", "--no-renames", revision, "--")
    untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return sorted(set((tracked + untracked).split("\0")) - {""})


def last_known_pass(root: Path, job: str) -> str | None:
    """Returns the latest commit at which the job passed, skipping those that a rebase has removed."""
    current = read_records(root).get(job, Record()).passed_at
    earlier = re.findall(rf"^\+{re.escape(job)}\t(\w+)", git(root, "log", "-p", "--no-color", "--", LAST_PASSED), re.M)
    return next((commit for commit in [current, *earlier] if commits_since(root, commit) is not None), None)
