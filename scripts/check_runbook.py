#!/usr/bin/env python3
"""Fails unless the Prometheus alerts and the runbook have the same names and severities."""
import pathlib
import re
import sys

import cpp_source

RULES = "contrib/prometheus/ouro.rules.yml"
PAGE = "docs/reference/runbook.md"
ALERT = re.compile(r"\balert: (\w+)(?:(?!\balert:).)*?\bseverity: (\w+)|\balert: (\w+)", re.S)
ENTRY = re.compile(r"^\| `(\w+)` \| (\w+) \| [^|\s][^|]* \| [^|\s][^|]* \|$", re.M)


def main(root: pathlib.Path) -> int:
    alerts = {name or bare: severity for name, severity, bare in ALERT.findall((root / RULES).read_text())}
    entries = dict(ENTRY.findall((root / PAGE).read_text()))
    problems = [f"{PAGE}: the alert {name} has no entry with a meaning and an action"
                for name in alerts if name not in entries]
    for name, severity in entries.items():
        if name not in alerts:
            problems.append(f"{PAGE}: there is no alert {name} in {RULES}")
        elif severity != alerts[name]:
            problems.append(f"{PAGE}: {name} is {alerts[name] or 'without a severity'}, not {severity}")
    return cpp_source.report(problems, f"{len(alerts)} alerts, each in the runbook")


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
