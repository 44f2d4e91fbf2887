"""Installs the clients of the PostgreSQL port, and returns the commands of the programs in postgres_clients/."""

import hashlib
import os
import pathlib
import subprocess

from deploy_tools import conda_program
from installs import debian_prefix, installed
from server import ROOT

CLIENTS = pathlib.Path(__file__).with_name("postgres_clients")
PSQL = ["psql", "--no-psqlrc"]
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


def _output(*command):
    return subprocess.check_output(command, text=True).strip()


def _libraries(prefix):
    return next(prefix.glob("usr/lib/*-linux-gnu"))


def python_command(script, *arguments):
    prefix = _output(ROOT / "tools/python_env", CLIENTS / "python/requirements.txt")
    return [f"{prefix}/bin/python", CLIENTS / "python" / script, *arguments]


def reader_command(script, *arguments):
    prefix = _output(ROOT / "tools/python_env", CLIENTS / "readers/requirements.txt")
    return [f"{prefix}/bin/python", CLIENTS / "readers" / script, *arguments]


def superset_programs():
    return pathlib.Path(_output(ROOT / "tools/python_env", CLIENTS / "superset/requirements.txt"), "bin")


def jdbc_command():
    return [*JAVA, "-cp", _output(ROOT / "tools/java_program", f"{CLIENTS}/pom.xml:pgjdbc", CLIENTS / "java"), "JdbcSteps"]


def flink_command():
    classes = _output(ROOT / "tools/java_program", f"{CLIENTS}/pom.xml:flink-jdbc", CLIENTS / "flink")
    return [*JAVA, "--add-opens=java.base/java.util=ALL-UNNAMED", "-cp", classes, "LookupJoin"]


def pgx_command():
    source = CLIENTS / "pgx"
    digest = hashlib.sha256(b"".join(file.read_bytes() for file in sorted(source.iterdir()))).hexdigest()[:12]

    def build(prefix):
        command = [conda_program("go"), "-C", source, "build", "-buildvcs=false", "-o", prefix / "pgx", "."]
        subprocess.run(command, env=os.environ | {"CGO_ENABLED": "0"}, check=True)

    return [installed(f"pgx-{digest}", build) / "pgx"]


def _node_command(script, name, *packages):
    install = ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", *packages]
    prefix = installed(name, lambda prefix: subprocess.run([*install, "--prefix", prefix], check=True))
    return ["env", f"NODE_PATH={prefix}/node_modules", "node", CLIENTS / "node" / script]


def node_command():
    return _node_command("steps.cjs", "node-postgres-8.23.1", "pg@8.23.1", "pg-cursor@2.22.1")


def sequelize_command():
    return _node_command("sequelize_steps.cjs", "sequelize-6.37.8", "pg@8.23.1", "sequelize@6.37.8")


def odbc_command():
    libraries = _libraries(debian_prefix("odbc-postgresql", "libodbc2", "libodbcinst2", "libltdl7"))
    return ["env", f"LD_LIBRARY_PATH={libraries}", *python_command("odbc_steps.py", libraries / "odbc/psqlodbcw.so")]


def pgbouncer_command():
    is_bookworm = "bookworm" in pathlib.Path("/etc/os-release").read_text()
    libraries = ["libc-ares2", "libevent-2.1-7"] if is_bookworm else ["libcares2", "libevent-2.1-7t64"]
    prefix = debian_prefix("pgbouncer", *libraries)
    return ["env", f"LD_LIBRARY_PATH={_libraries(prefix)}", prefix / "usr/sbin/pgbouncer"]
