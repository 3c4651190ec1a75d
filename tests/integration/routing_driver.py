"""Runs the Python client for routing_test.py, which describes the protocol."""
import logging
import sys

from python_client import ouro

logging.basicConfig(stream=sys.stdout, level=logging.DEBUG, format="%(message)s")
client = ouro.Client(sys.argv[1], token=sys.argv[2], ca_file=sys.argv[3] or None)
for line in sys.stdin:
    action, name, key, consistency = line.split()
    bucket, options = client.bucket(name), ouro.WriteOptions(consistency=consistency)
    result = {
        "get": lambda: bucket.get(key),
        "put": lambda: bucket.put(key, "v"),
        "txn": lambda: bucket.transact(then=[ouro.Op.put(key, "v")]),
        "delete": lambda: bucket.remove(key, options),
        "batch": lambda: bucket.batch([ouro.Op.delete(key, options)])[0],
    }[action]()
    print("=", int(getattr(result, "may_return", False)), flush=True)
