"""Client for the Ouro key-value store. The manual is docs/using/clients.md."""
from .bucket import Bucket
from .client import Client
from .errors import Error, NotApplied, OutcomeUnknown
from .lock import Lock
from .operations import Compare, KeyRange, Op, Result, TransactionResult
from .streams import Event, Item, Scan, Watch
from .values import DELETE, KEEP, Change, Entry, Value, WriteOptions, Written

__all__ = [
    "Bucket", "Change", "Client", "Compare", "DELETE", "Entry", "Error", "Event", "Item", "KEEP", "KeyRange",
    "Lock", "NotApplied", "Op", "OutcomeUnknown", "Result", "Scan", "TransactionResult", "Value", "Watch",
    "WriteOptions", "Written",
]
