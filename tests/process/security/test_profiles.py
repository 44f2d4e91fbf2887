"""How commands get their login and TLS settings: flags, environment variables, profiles and the prompt."""

import gzip
import os
import pty
import select
import signal
import subprocess
import termios

import pytest

from certificates import Authority, start_secured
from server import BINARY, Server

PASSWORD = 'p#ss = "word'


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def secured(tmp_path_factory, ca):
    logins = {
        "security.protocol.map": "FLUSS:SASL",
        "security.sasl.plain.credentials": f"alice:{PASSWORD},bob:other",
        "strom.security.login.max-failures": "1000",
    }
    with Server(tmp_path_factory.mktemp("server")).with_options({**ca.server_options(), **logins}) as server:
        yield start_secured(server)


class Shell:
    """A user with a home directory and no terminal."""

    def __init__(self, home):
        self.environment = {key: value for key, value in os.environ.items() if not key.startswith(("STROM_", "XDG_"))}
        self.environment["HOME"] = str(home)
        self.profiles = home / ".config/strom/profiles"
        self.profiles.parent.mkdir(parents=True)

    def write_profiles(self, text, mode=0o600):
        self.profiles.write_text(text)
        self.profiles.chmod(mode)

    def run(self, *arguments, stdin="", **variables):
        environment = {**self.environment, **{f"STROM_{name}": str(value) for name, value in variables.items()}}
        options = {"capture_output": True, "errors": "replace", "timeout": 60, "start_new_session": True}
        done = subprocess.run([BINARY, *map(str, arguments)], input=stdin, env=environment, check=False, **options)
        assert PASSWORD not in done.stdout + done.stderr
        return done

    def works(self, *arguments, **options):
        done = self.run("database", "list", *arguments, **options)
        assert done.returncode == 0, done.stderr
        return "fluss" in done.stdout

    def error(self, *arguments, **options):
        done = self.run("database", "list", *arguments, **options)
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr


@pytest.fixture
def shell(tmp_path):
    return Shell(tmp_path)


@pytest.fixture
def at(secured, ca):
    return ["--server", f"localhost:{secured.port}", "--tls-ca", ca.path]


@pytest.mark.parametrize("mechanism", ["PLAIN", "scram-sha-256", "SCRAM-SHA-512"])
def test_right_and_wrong_passwords(shell, at, mechanism):
    login = [*at, "--user", "alice", "--sasl-mechanism", mechanism]
    assert shell.works(*login, PASSWORD=PASSWORD)
    error = shell.error(*login, "--timeout", "10min", PASSWORD="wrong")  # it would time the test out if it were retried
    assert "as user 'alice' failed" in error
    assert "Check --user, the password" in error


def test_a_command_that_waits_for_the_cluster_does_not_retry_a_wrong_password(shell, secured, at):
    command = ["bench", "start", "--pid", secured.process.pid, "--timeout", "10min"]
    assert "as user 'alice' failed" in shell.run(*command, *at, USER="alice", PASSWORD="wrong").stderr


def test_an_incomplete_login_says_what_is_missing(shell, at, tmp_path):
    assert "Log in with --user" in shell.error(*at)
    assert "no password for user 'alice' (there is no terminal to ask on)" in shell.error(*at, "--user", "alice")
    assert "--password-file needs a user" in shell.error(*at, "--password-file", tmp_path / "password")
    assert "failed to read the password file" in shell.error(*at, "--user", "alice", "--password-file", tmp_path / "password")
    assert "SCRAM-SHA-256" in shell.error(*at, "--sasl-mechanism", "GSSAPI", USER="alice", PASSWORD="x")
    assert "--no-tls cannot be combined" in shell.error(*at, "--no-tls")


def test_flags_take_precedence_over_variables_and_those_over_the_profile(shell, secured, ca, tmp_path):
    server, file = f"localhost:{secured.port}", tmp_path / "password"
    file.write_text(PASSWORD + "\r\nignored\n")
    shell.write_profiles(f"[default]\nserver = {server}\ntls-ca = {ca.path}\nuser = alice\npassword = wrong\n")
    assert "as user 'alice' failed" in shell.error()
    assert shell.works(PASSWORD=PASSWORD)
    assert shell.works(PASSWORD_FILE=file)
    assert shell.works("--password-file", file, PASSWORD="wrong")
    assert shell.works("--password-file", "/dev/stdin", stdin=PASSWORD)
    assert shell.works("--user", "alice", USER="bob", PASSWORD=PASSWORD)
    assert "no password for user 'bob'" in shell.error("--user", "bob")
    assert "requires TLS" in shell.error("--no-tls")
    assert "requires TLS" in shell.error(TLS="false")


def test_commands_that_continue_in_strom_lake_read_the_password_once(shell, at, tmp_path):
    file = tmp_path / "rows.csv.gz"
    file.write_bytes(gzip.compress(b"a\n1\n"))
    for command in [
        ["table", "create", "exported", "--column", "a INT"],
        ["scan", "exported", "--output", "parquet"],
        ["append", "exported", file],
        ["sql", "SELECT count(*) FROM exported"],
    ]:
        done = shell.run(*command, *at, "--user", "alice", "--password-file", "/dev/stdin", stdin=PASSWORD)
        assert done.returncode == 0, done.stderr


def test_named_profiles_with_relative_paths_and_fluss_keys(shell, secured, ca):
    (shell.profiles.parent / "ca.pem").write_text(ca.path.read_text())
    jaas = 'org.apache.fluss.security.auth.sasl.plain.PlainLoginModule required username="bob" password="other";'
    shell.write_profiles(
        f"# a comment\n[own]\nserver = localhost:{secured.port}\ntls-ca = ca.pem\nuser = alice\npassword = {PASSWORD}\n"
        f"[fluss]\nserver = localhost:{secured.port}\nclient.security.ssl.ca.path = ~/.config/strom/ca.pem\n"
        f"client.security.protocol = SASL\nclient.security.sasl.jaas.config = {jaas}\n"
    )
    assert shell.works("--profile", "own")
    assert shell.works(PROFILE="fluss")
    assert "valid values: fluss, own" in shell.error("--profile", "missing", "--server", f"localhost:{secured.port}")


def test_the_default_profile_does_not_send_its_password_to_other_servers(shell, secured, server):
    shell.write_profiles(f"[default]\nserver = localhost:{secured.port}\nuser = alice\npassword = {PASSWORD}\n")
    assert shell.works("--server", f"localhost:{server.port}")
    assert "as user 'alice' failed" in shell.error("--server", f"localhost:{server.port}", "--profile", "default")


def test_a_skipped_default_profile_is_named(shell, secured):
    shell.write_profiles("[default]\nserver = localhost:1\n")
    error = shell.error("--server", f"localhost:{secured.port}", USER="alice", PASSWORD=PASSWORD)
    assert "requires TLS" in error and "pass --profile default" in error
    assert "Check --user" not in error


def test_a_profile_flag_takes_precedence_over_variables(shell, secured, server, ca):
    shell.write_profiles(f"[own]\nserver = localhost:{secured.port}\ntls-ca = {ca.path}\nuser = alice\npassword = {PASSWORD}\n")
    assert shell.works("--profile", "own", SERVER=f"localhost:{server.port}", USER="bob", PASSWORD="wrong")
    assert "as user 'bob' failed" in shell.error(PROFILE="own", USER="bob", PASSWORD="wrong")


def test_the_doctor_reports_logins_without_acls(shell, at):
    assert "[authorizer]" in shell.run("doctor", *at, USER="alice", PASSWORD=PASSWORD).stdout


def test_unsafe_and_malformed_profile_files_are_refused(shell, at):
    login = {"USER": "alice", "PASSWORD": PASSWORD}
    shell.write_profiles("[default]\nuser = alice\n", 0o644)
    assert shell.works(*at, **login)
    for text, mode, message in [
        (f"[other]\npassword = {PASSWORD}\n", 0o640, "has mode 0640, so other users can read its passwords; run `chmod 600"),
        ("[default]\nuser = alice\n", 0o664, "other users can change it"),
        (f"[default]\n{PASSWORD}\n", 0o600, "profiles:2: unknown key; valid keys: server, user"),
        ("user = alice\n", 0o600, "profiles:1: expected a [name] line"),
        ("[a]\n\n[a]\n", 0o600, "profiles:3: duplicate profile a"),
        ("[a]\nuser = x\nuser = y\n", 0o600, "profiles:3: duplicate key user"),
        ("[default]\nclient.security.ssl.keystore.path = a.jks\n", 0o600, "keystore.path is not supported"),
        ("#" * (1 << 20) + "\n", 0o600, "exceeds the limit of 1048576 bytes"),
    ]:
        shell.write_profiles(text, mode)
        assert message in shell.error(*at, **login)


@pytest.mark.parametrize(("typed", "status"), [(PASSWORD + "\n", 0), ("\x03", -signal.SIGINT)], ids=["password", "interrupt"])
def test_the_prompt_does_not_echo_and_restores_the_terminal(shell, at, typed, status):
    terminal, device = pty.openpty()
    command = ["env", "--default-signal", "setsid", "--ctty", BINARY, "database", "list", "--user", "alice", *map(str, at)]
    with subprocess.Popen(command, stdin=device, stdout=subprocess.DEVNULL, env=shell.environment) as process:
        shown = b""
        while b"Password for alice: " not in shown:
            assert select.select([terminal], [], [], 20)[0], shown
            shown += os.read(terminal, 100)
        assert not termios.tcgetattr(terminal)[3] & termios.ECHO
        os.write(terminal, typed.encode())
        assert process.wait(20) == status
    assert termios.tcgetattr(terminal)[3] & termios.ECHO
    os.close(terminal)
    os.close(device)


def test_every_command_that_connects_has_the_login_flags():
    def help_of(words):
        return subprocess.run([BINARY, *words, "--help"], capture_output=True, text=True, timeout=60, check=True).stdout

    pending, connecting = [[]], []
    while pending:
        words = pending.pop()
        text = help_of(words)
        lines = text.partition("Subcommands:\n")[2].splitlines()
        pending += [[*words, line.split()[0].rstrip(",")] for line in lines if line[2:3].isalpha()]
        if "\n  --server " in text:
            connecting.append(" ".join(words))
            flags = ["--profile", "--tls-ca", "--tls-cert"] + ([] if words == ["proxy"] else ["--user", "--password-file"])
            assert all(flag in text for flag in flags), words
    assert {"table create", "scan", "append", "sql", "flight", "tier", "doctor", "bench append", "proxy"} <= set(connecting)
