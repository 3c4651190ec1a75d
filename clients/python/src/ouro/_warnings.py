"""Passes on the warnings of nodes. They are logged, because `warnings.warn` can raise after a write was applied."""
import logging
from contextlib import suppress
from urllib.parse import unquote

from ._runtime import logger

COUNT_MAX = 100
LENGTH_MAX = 1000

_seen: set[str] = set()


def report_warning(header: str) -> None:
    """Reports each distinct Ouro-Warning once per process, and on standard error if logging is not configured."""
    text = "".join(c if c.isprintable() else "?" for c in unquote(header)[:LENGTH_MAX])
    if len(_seen) > COUNT_MAX or text in _seen:
        return
    _seen.add(text)
    if len(_seen) > COUNT_MAX:
        text = "further warnings are not shown"
    with suppress(Exception):  # the request was executed, so a handler that raises must not make it look failed
        logger.warning("%s", text)
    # The library's own NullHandler keeps the logging module from using its last resort.
    unconfigured = len(logger.handlers) == 1 and logger.propagate and not logging.root.handlers
    if unconfigured and logging.lastResort and logger.isEnabledFor(logging.WARNING):
        logging.lastResort.handle(logging.makeLogRecord({"msg": f"ouro: {text}", "levelno": logging.WARNING}))
