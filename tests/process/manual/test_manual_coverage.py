"""No example of a user page escapes the tests, and no wrong output passes for the right one."""

import os
import random
import re
import subprocess

import pytest

import test_large_queries  # noqa: F401 (registers its pages)
import test_leave_fluss  # noqa: F401 (registers its pages)
import test_manual  # noqa: F401 (registers its pages)
import test_migration_guide  # noqa: F401 (registers its pages)
import test_mirror_guides  # noqa: F401 (registers its pages)
import test_security_guide  # noqa: F401 (registers its pages)
from manual import NOT_RUN, ROOT, blocks, examples, matches, parse
from manual_site import FOLLOWED

INTERNALS = ("internals", "decisions", "formats")
PAGES = [
    str(page.relative_to(ROOT))
    for page in sorted((ROOT / "docs").rglob("*.md"))
    if page.relative_to(ROOT / "docs").parts[0] not in INTERNALS
]


def test_every_block_is_run_or_listed_with_a_reason():
    followed = {"README.md", *FOLLOWED}  # test_quickstart.py runs the README.
    found = [example for page in ["README.md", *PAGES] for example in examples(page)]
    missed = [str(example) for example in found if example.page not in followed or example.language in ("", "text")]
    assert not missed, "fence these blocks and follow their pages in test_manual.py, or list them in manual_not_run.toml"


def test_every_listed_block_exists_and_shows_no_output():
    for page, reasons in NOT_RUN.items():
        for start, reason in reasons.items():
            listed = [block for block in blocks(page) if block.code.startswith(start)]
            assert reason and listed and not any(block.shown for block in listed), f"{page}: {start}"


def test_no_output_is_left_out_entirely():
    assert not [str(block) for page in PAGES for block in blocks(page) if block.shown and not re.search(r"\w", block.shown)]


def test_blocks_are_found_in_lists_and_with_their_output():
    text = "A\n\n    a\n\n1. B\n\n   ```sh\n   b\n\n       c\n   ```\n\n   ```text\n    d\n   ```\n\n       e\n\n```\nf\n```\n"
    expected = [("", "a\n", ""), ("sh", "b\n\n    c\n", " d\n"), ("", "e\n", ""), ("", "f\n", "")]
    assert [block[1:] for block in parse("page", text)] == expected


@pytest.mark.parametrize(
    ("script", "complaint"),
    [
        ("echo 21.5", None),
        ("echo NaN", "but the page shows"),
        ("true", "but the page shows"),
        ("echo 12.0\n```\n\n```sh\necho 21.5", "prints:\n12.0"),
        ("false | cat\necho 21.5", "exited with status 1"),
    ],
)
def test_wrong_missing_and_undocumented_output_fails(tmp_path, script, complaint):
    (tmp_path / "page.md").write_text(f"```sh\n{script}\n```\n\n```text\n21.5\n```\n")
    command = [ROOT / "tests/fresh/examples", tmp_path / "page.md"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == bool(complaint) and (complaint or "") in done.stderr


def test_an_ellipsis_hides_only_what_it_replaces():
    seed = int(os.environ.get("STROM_SEED", "1"))
    choices = random.Random(seed)
    for _ in range(500):
        words = [f"{number}{choices.choice('.*[(|')}x" for number in choices.sample(range(100, 999), 9)]
        printed = "{} {} {}\n{} {} {}\n{} {} {}\n".format(*words)
        hidden = choices.choice(words + printed.splitlines())
        shown = printed.replace(hidden, "…")
        assert matches(printed, printed) and matches(shown, printed), seed
        for word in words:
            assert matches(shown, printed.replace(word, "NaN")) == (word in hidden), (seed, shown, word)
