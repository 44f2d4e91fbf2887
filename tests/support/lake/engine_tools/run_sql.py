"""run_sql.py duckdb|clickhouse DIRECTORY: runs SQL scripts, each in a new session. The protocol is in ../sql_engines.py."""

import contextlib
import json
import pathlib
import sys
import sysconfig
import tempfile


def run_in_duckdb(script: str, directory: pathlib.Path) -> list[dict[str, object]]:
    import duckdb  # Each engine is slow to load.

    # With the extensions in place and a local repository, INSTALL downloads nothing.
    settings = {"extension_directory": str(directory), "custom_extension_repository": str(directory)}
    with duckdb.connect(config={**settings, "autoinstall_known_extensions": False, "threads": 1}) as session:
        installed = directory / f"v{duckdb.__version__}" / session.execute("PRAGMA platform").fetchall()[0][0]
        installed.mkdir(parents=True)
        for file in pathlib.Path(sysconfig.get_path("purelib")).glob("duckdb_extension_*/**/*.duckdb_extension"):
            (installed / file.name).symlink_to(file)
        rows = session.execute(script).fetchall()
        return [dict(zip((column[0] for column in session.description), row, strict=True)) for row in rows]


def run_in_clickhouse(script: str, directory: pathlib.Path) -> list[dict[str, object]]:
    from chdb.session import Session

    # chDB opens local tables only below its working directory. It also resolves S3 keys there, so that cannot be `/`.
    with contextlib.chdir(tempfile.gettempdir()), contextlib.closing(Session(str(directory))) as session:
        session.query("SET output_format_json_quote_64bit_integers = 0, http_max_tries = 1")
        return [json.loads(line) for line in session.query(script, "JSONEachRow").bytes().splitlines()]


def main() -> None:
    run = {"duckdb": run_in_duckdb, "clickhouse": run_in_clickhouse}[sys.argv[1]]
    for line in sys.stdin:
        result: dict[str, object]
        try:
            result = {"rows": run(json.loads(line), pathlib.Path(tempfile.mkdtemp(dir=sys.argv[2])))}
        except Exception as error:
            result = {"failure": str(error)}
        print(json.dumps({"result": result}, default=str), flush=True)


main()
