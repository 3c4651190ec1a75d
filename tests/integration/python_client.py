"""Imports the Python client of this checkout."""
import importlib
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCES = ROOT / "clients" / "python" / "src"
sys.path.insert(0, str(SOURCES))

ouro = importlib.import_module("ouro")
