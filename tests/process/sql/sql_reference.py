"""Runs lists of statements on plain DuckDB and on `strom sql`, and returns results that can be compared."""

import json
import subprocess

import cli
import sql

END = '{"end_of_result":true}\n'
# The values of DuckDB's setting direct_parquet_scan: DuckDB's Parquet reader where it applies, or only Strom's.
READ_PATHS = ("true", "false")


class DuckDb:
    """An in-memory database in a process of its own, because only the SQL clients' environment has DuckDB."""

    def __init__(self):
        command = [sql.client_python(), sql.CLIENTS / "duckdb_session.py"]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def run(self, statements):
        """Returns the rows of each statement, as lists."""
        print(json.dumps(list(statements)), file=self.process.stdin, flush=True)
        results = json.loads(self.process.stdout.readline())
        for result in results:
            assert isinstance(result, list), f"DuckDB failed: {result['error']}"
        return results


def run_script(target, statements, *arguments):
    """Returns the rows of each statement, as lists. An error or a warning fails the test, and names the statement."""
    script = "".join(f"{statement};\nSELECT true AS end_of_result;\n" for statement in statements)
    done = cli.run(target, "sql", "--output", "json", *arguments, stdin=script)
    outputs = done.stdout.split(END)[:-1]
    failed = f"\nin: {statements[len(outputs)]}" if len(outputs) < len(statements) else ""
    warnings = sql.NOTICES.sub("", done.stderr)
    assert (done.returncode, warnings) == (0, ""), f"strom sql exited with {done.returncode}: {done.stderr}{failed}"
    return [[list(json.loads(line).values()) for line in output.split("\n") if line] for output in outputs]


def run_on_path(target, path, statements, *arguments):
    """The direct path may not fall back to Strom's reader, which would hide its failures."""
    settings = [f"SET direct_parquet_scan = {path}", "SET direct_parquet_retry = false"]
    return run_script(target, [*settings, *statements], *arguments)[len(settings):]


def reads_files_directly(target, path, query):
    return "read_parquet" in str(run_on_path(target, path, [f"EXPLAIN (FORMAT json) {query}"])).lower()
