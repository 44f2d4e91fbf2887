"""Runs Python programs that leave their result in `rows`, in any environment. The protocol is that of run_sql.py."""

import contextlib
import json
import sys
from typing import Any


def run(program: str) -> Any:
    names: dict[str, Any] = {}
    with contextlib.redirect_stdout(sys.stderr):
        exec(program, names)
    rows = names["rows"]
    if hasattr(rows, "collect"):
        return [row.asDict() for row in rows.collect()]
    return rows.to_pylist() if hasattr(rows, "to_pylist") else rows


for line in sys.stdin:
    try:
        result = {"rows": run(json.loads(line))}
    except Exception as error:
        result = {"failure": f"{type(error).__name__}: {error}"}
    print(json.dumps({"result": result}, default=str), flush=True)
