"""Imports the parts of tests/integration and bench on which the soak builds."""
import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import disk_model  # noqa: E402
import dynamodb_fixture as dynamodb  # noqa: E402
from autopilot_fixture import DISK_SOURCE, ROUTE as AUTOPILOT  # noqa: E402
from cluster import OURO, Node, Process, run_ouro, tls_context  # noqa: E402
from python_client import ROOT, ouro  # noqa: E402
from secure_nodes import tool  # noqa: E402

__all__ = ["AUTOPILOT", "DISK_SOURCE", "Node", "OURO", "Process", "ROOT", "disk_model", "dynamodb", "ouro",
           "run_ouro", "tls_context", "tool"]
