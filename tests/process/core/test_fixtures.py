"""The fixtures start servers that accept and return rows."""

import pytest

from cli import scan, strom, write


@pytest.mark.parametrize("kind", ["server", "cluster"])
def test_appended_rows_are_scanned(request, kind):
    target = request.getfixturevalue(kind)
    strom(target, "table", "create", "t", "--column", "k INT")
    write(target, "append", "t", [{"k": 1}, {"k": 2}])
    assert scan(target, "t") == [{"k": 1}, {"k": 2}]


def test_a_glob_continues_after_a_directory_vanishes(tmp_path):
    for name in ("a", "b"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "x.log").touch()
    found = tmp_path.glob("**/*.log")
    (other,) = set(tmp_path.glob("*/x.log")) - {next(found)}
    other.unlink()
    other.parent.rmdir()
    assert list(found) == []
