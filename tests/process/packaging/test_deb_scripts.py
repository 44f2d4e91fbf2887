"""dpkg installs and upgrades a package with Strom's maintainer script, in a mount namespace with empty system directories."""

import os
import shutil

import pytest

from namespaces import available
from packages import output_of
from server import ROOT

CONFIG, STATE = "/etc/strom/server.yaml", "/var/lib/strom"
EMPTY_SYSTEM = """
for directory in /etc /var /run; do mount -t tmpfs -o mode=755 none $directory; done
mount -t tmpfs -o mode=755 none /usr/share
cp -r dpkg-tables /usr/share/dpkg
mkdir -p /var/lib/dpkg/info /var/lib/dpkg/updates
echo root:x:0:0::/:/bin/sh >/etc/passwd
echo root:x:0: >/etc/group
umask 022
install_package() { dpkg --log=/dev/null --force-confold --install "$1"; }
"""
# The first release shipped the configuration with mode 644, and systemd created the state directory with mode 755.
FIRST_RELEASE = f"""
install_package first.deb
useradd --system --user-group strom
install --directory --owner strom --group strom --mode 755 {STATE}
"""
REPORT = f"""
echo result: $(stat --format '%a %U:%G' {CONFIG} {STATE}) \
  $(cat /etc/systemd/system/strom.service.d/*.conf 2>/dev/null | sed -n 's/^StateDirectoryMode=//p' | tail -n 1)
"""
SNAPSHOTS = f"mkdir -p {STATE}/remote.data/kv"
PRIVATE = "640 root:strom 750 strom:strom"


@pytest.fixture(scope="module")
def debs(tmp_path_factory):
    if os.geteuid() != 0:
        pytest.skip("creating the user strom needs root")
    directory = tmp_path_factory.mktemp("debs")
    shutil.copytree("/usr/share/dpkg", directory / "dpkg-tables")
    for version, (name, mode) in enumerate([("first", 0o644), ("current", 0o640)]):
        root = directory / name
        (root / "DEBIAN").mkdir(parents=True, mode=0o755)
        (root / "etc/strom").mkdir(parents=True)
        config = root / CONFIG[1:]
        config.write_text((ROOT / "packaging/server.yaml").read_text() + f"# {name}\n")
        config.chmod(mode)
        control = f"Package: strom\nVersion: {version}\nArchitecture: all\nMaintainer: none\nDescription: none\n"
        (root / "DEBIAN/control").write_text(control)
        (root / "DEBIAN/conffiles").write_text(CONFIG + "\n")
        if name == "current":
            shutil.copy(ROOT / "packaging/postinst", root / "DEBIAN")
            (root / "usr/share/strom").mkdir(parents=True)
            shutil.copy(ROOT / "packaging/coordinator.yaml", root / "usr/share/strom")
        output_of("dpkg-deb", "--root-owner-group", "-Znone", "--build", root)
    return directory


def modes_after(debs, before):
    """Returns the modes and owners of both paths, and the mode that a drop-in makes systemd apply."""
    script = "\n".join([EMPTY_SYSTEM, before, "install_package current.deb", REPORT, "install_package current.deb", REPORT])
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
    output = output_of(*available("unshare", "--mount"), "sh", "-e", "-c", script, cwd=debs, env=environment)
    first, repeated = (line.removeprefix("result: ") for line in output.splitlines() if line.startswith("result: "))
    assert first == repeated
    return first


def test_the_coordinator_gets_a_configuration_unless_it_has_one(debs):
    checks = """
    install_package current.deb
    test "$(stat --format '%a %U:%G' /etc/strom/coordinator.yaml)" = '640 root:strom'
    grep -q ^bind.listeners /etc/strom/coordinator.yaml
    echo edited >/etc/strom/coordinator.yaml
    install_package current.deb
    grep -qx edited /etc/strom/coordinator.yaml
    """
    assert modes_after(debs, checks) == PRIVATE


def test_a_new_installation_is_private(debs):
    assert modes_after(debs, "") == PRIVATE


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ("", PRIVATE),
        (f"echo 's3.secret-key: x' >>{CONFIG}", PRIVATE),
        (f"{SNAPSHOTS}; echo 'authorizer.enabled: true' >>{CONFIG}", PRIVATE),
        (f"{SNAPSHOTS}; echo 'security.protocol.map: FLUSS:SASL' >>{CONFIG}", PRIVATE),
        (SNAPSHOTS, "640 root:strom 755 strom:strom 755"),
        (f"dpkg-statoverride --update --add root root 644 {CONFIG}", "644 root:root 750 strom:strom"),
        (f"dpkg-statoverride --update --add strom strom 755 {STATE}", "640 root:strom 755 strom:strom 755"),
        (f"chown strom {CONFIG}; chmod 600 {CONFIG}; chmod 700 {STATE}", "600 strom:root 700 strom:strom 700"),
        ("d=/etc/systemd/system/strom.service.d; mkdir -p $d; echo StateDirectoryMode=0755 >$d/override.conf",
         "640 root:strom 755 strom:strom 0755"),
        ("d=/etc/systemd/system/strom.service.d; mkdir -p $d; echo Group=data >$d/override.conf",
         "644 root:root 750 strom:strom"),
    ],
    ids=["untouched", "edited", "acls", "logins", "open files", "override of file", "override of data", "chmod", "drop-in",
         "other group"],
)
def test_an_upgrade_fixes_the_modes_that_the_administrator_did_not_choose(debs, change, expected):
    assert modes_after(debs, FIRST_RELEASE + change) == expected
