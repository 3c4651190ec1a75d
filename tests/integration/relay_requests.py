"""Sends the requests of ordinary_clients_test.py with requests. See Relay there for the protocol."""
import json
import re
import sys

import requests

session = requests.Session()
session.trust_env = False  # no proxy from the environment
for call in map(json.loads, sys.stdin):
    with session.request(call["method"], call["url"], headers=call["headers"], data=call["body"], stream=True,
                         timeout=60) as response:
        body = b""
        for piece in response.iter_content(None):
            body += piece
            if call["until"] and re.search(call["until"].encode(), body):
                break
    headers = {name.lower(): value for name, value in response.headers.items()}
    print(json.dumps({"status": response.status_code, "headers": headers, "text": body.decode()}), flush=True)
