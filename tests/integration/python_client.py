"""Imports the Python client of this checkout. Without urllib3, it restarts the test under the system's Python."""
import importlib
import importlib.util
import os
import pathlib
import sys

SYSTEM_PYTHON = "/usr/bin/python3"
if not importlib.util.find_spec("urllib3") and sys.executable != SYSTEM_PYTHON:  # it has the distribution's packages
    os.execv(SYSTEM_PYTHON, [SYSTEM_PYTHON, "-B", *sys.argv])
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "clients" / "python" / "src"))

ouro = importlib.import_module("ouro")
