"""Debian's maintenance tools for PostgreSQL and MariaDB, unpacked into the cache directory."""

import pathlib
import subprocess

from installs import debian_prefix
from postgres import Installation, install_packaged


def extended_postgres():
    """Returns the distribution's PostgreSQL with its clients, pg_repack and pg_partman."""
    programs = install_packaged().programs
    major = pathlib.Path(programs).parent.name
    server = f"postgresql-{major}"
    root = debian_prefix(f"{server}-repack", f"{server}-partman", server, f"postgresql-client-{major}")
    return Installation(root, programs, is_private=True)


def percona_toolkit():
    return debian_prefix("percona-toolkit", "libdbi-perl", "libdbd-mysql-perl", "libterm-readkey-perl")


def _output(command, environment):
    done = subprocess.run(
        [*map(str, command)], env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def run_client(database, program, *arguments, user, password=""):
    """Runs a program of extended_postgres() on a Database, and returns its output."""
    login = {"PGHOST": "127.0.0.1", "PGPORT": str(database.server.port), "PGUSER": user, "PGPASSWORD": password}
    return _output([database.server.programs / program, *arguments, database.name], login | {"PGGSSENCMODE": "disable"})


def run_percona(source, program, *arguments, dsn=""):
    """Runs a program of the toolkit as the root of a SourceServer. It looks for neither updates nor replicas."""
    root = percona_toolkit()
    libraries = [f"-I{path}" for path in root.glob("usr/lib/*/perl5/*")]
    options = ["--no-version-check", "--recursion-method=none", *arguments, f"h=127.0.0.1,P={source.port},u=root{dsn}"]
    environment = {"PATH": "/usr/bin:/bin", "HOME": source.directory}
    return _output(["perl", *libraries, root / "usr/bin" / program, *options], environment)
