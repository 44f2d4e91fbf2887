"""Importing this module gives a script the search path that pytest has: `pythonpath` in pyproject.toml.

A directory with such scripts has a symbolic link to this file. The script's own directory keeps precedence.
"""

import pathlib
import sys
import tomllib

_ROOT = pathlib.Path(__file__).resolve().parents[2]
_SETTINGS = tomllib.loads((_ROOT / "pyproject.toml").read_text())["tool"]["pytest"]["ini_options"]
sys.path[1:1] = [str(_ROOT / directory) for directory in _SETTINGS["pythonpath"]]
