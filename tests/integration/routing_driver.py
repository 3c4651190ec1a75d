"""Runs the blocking or the asyncio Python client for client_driver.py, which describes the protocol."""
import asyncio
import inspect
import logging
import sys

from python_client import ouro


async def main(flavor, nodes, token, ca_file, discover):
    blocks, lock = flavor == "blocking", None
    client = (ouro.Client if blocks else ouro.AsyncClient)(nodes, token=token, ca_file=ca_file or None,
                                                           discover=discover == "1")
    while line := await asyncio.to_thread(sys.stdin.readline):
        action, name, key, consistency, milliseconds = line.split()
        bucket, options = client.bucket(name), ouro.WriteOptions(consistency=consistency)
        timeout = int(milliseconds) / 1000
        try:
            result = {
                "get": lambda: bucket.get(key, timeout=timeout),
                "put": lambda: bucket.put(key, "v", timeout=timeout),
                "txn": lambda: bucket.transact(then=[ouro.Op.put(key, "v")], timeout=timeout),
                "delete": lambda: bucket.remove(key, options, timeout=timeout),
                "unset": lambda: bucket.patch(key, {"a": None}, options),
                "expel": lambda: bucket.remove_members(key, ["a"], options),
                "batch": lambda: bucket.batch([ouro.Op.delete(key, options)], timeout=timeout),
                "upload": lambda: bucket.put(key, "v" * 100_000, timeout=timeout),
                "put_if": lambda: bucket.put(key, "v", ouro.WriteOptions(if_match="1")),
                "put_context": lambda: bucket.put(key, "v", ouro.WriteOptions(context="1")),
                "put_lease": lambda: bucket.put(key, "v", ouro.WriteOptions(lease="1")),
                "txn_if": lambda: bucket.transact([ouro.Compare.exists(key)], [ouro.Op.put(key, "v")]),
                "txn_lease": lambda: bucket.transact(then=[ouro.Op.put(key, "v", ouro.WriteOptions(lease="1"))]),
                "batch_context": lambda: bucket.batch([ouro.Op.put(key, "v", ouro.WriteOptions(context="1"))]),
                "update": lambda: bucket.update(key, lambda entry: "updated" if entry.values else "created"),
                "create": lambda: client.create_bucket(name, conflict="strong", shards=int(key)),
                "lock": lambda: (ouro.Lock(bucket, key, ttl=600) if blocks
                                 else ouro.AsyncLock(bucket, key, ttl=600).acquire()),
                "held": lambda: lock,
                "fenced": lambda: lock.fenced.put(key, "v"),
                "release": lambda: lock.release(),
            }[action]()
            if inspect.iscoroutine(result):
                result = await result
        except ouro.Error as error:
            result = error
        lock = result if action == "lock" else lock
        print("=", describe(result[0] if action.startswith("batch") else result), flush=True)


def describe(result):
    if isinstance(result, ouro.Error):
        return "unknown " * isinstance(result, ouro.OutcomeUnknown) + result.code
    return int(getattr(result, "may_return", False) or getattr(result, "held", False))


logging.basicConfig(stream=sys.stdout, level=logging.DEBUG, format="%(message)s")
asyncio.run(main(*sys.argv[1:]))
