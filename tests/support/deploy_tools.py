"""The programs that check deploy/. Those on PATH take precedence over the cache directory."""

import shutil
import subprocess

from installs import conda_prefix, debian_prefix


def prometheus_program(name):
    # Releases after Debian 12 have promtool in a package of its own.
    separate = ["promtool"] if "Depends: promtool" in subprocess.getoutput("LC_ALL=C apt-cache depends prometheus") else []
    return shutil.which(name) or debian_prefix("prometheus", *separate) / "usr/bin" / name


def conda_program(name, package=None):
    return shutil.which(name) or conda_prefix(name, package or name) / "bin" / name
