"""Reads a key as a client does, in a form that can be recorded and compared."""
import base64
import datetime
import urllib.parse

from servers import Server

HEADERS = {"etag": "etag", "content-type": "content_type", "last-modified": "last_modified",
           "ouro-expires": "expires", "ouro-lease": "lease"}
SIBLING_FIELDS = (*HEADERS.values(), "meta", "value", "value_base64")
META = "ouro-meta-"


def escape(key):
    return urllib.parse.quote(key)


def value_field(data):
    try:
        return {"value": data.decode()}
    except UnicodeDecodeError:
        return {"value_base64": base64.b64encode(data).decode()}


def bytes_of(item, field="value"):
    return item[field].encode() if field in item else base64.b64decode(item[f"{field}_base64"])


def unexpired(values):
    now = datetime.datetime.now(datetime.timezone.utc).isoformat()
    return [value for value in values if "expires" not in value or value["expires"] > now]


def content_of(values):
    """What an import or a restore must keep of each value."""
    return [(bytes_of(value), value["content_type"], value.get("meta"), "expires" in value) for value in values]


def read_values(server, bucket, escaped_key, query=""):
    """The values of a key with all that is stored beside them; none if it does not exist."""
    response = server.get(escaped_key, bucket, query)
    if response.status == 404:
        return []
    if response.status == 300:
        return [{name: sibling[name] for name in SIBLING_FIELDS if name in sibling}
                for sibling in response.json()["values"]]
    assert response.status == 200, f"{bucket}/{escaped_key} on {server.name}: {response!r}"
    headers = response.headers
    value = {field: headers[header] for header, field in HEADERS.items() if header in headers}
    meta = {name[len(META):]: text for name, text in headers.items() if name.startswith(META)}
    return [{**value, **({"meta": meta} if meta else {}), **value_field(response.body)}]


def query_keys(server: Server, target: str, query: dict) -> list[str]:
    """The keys of all pages of a query. `target` is the part of the URL after /v1/query/."""
    keys = []
    while True:
        page = server.call("POST", f"/v1/query/{target}", query)
        keys += [item["key"] for item in page["items"]]
        if not page["more"]:
            return keys
        query = {**query, "cursor": page["cursor"]}


def scan_values(server, bucket):
    """The text of every key of a bucket."""
    values, cursor = {}, ""
    while True:
        page = server.call("GET", f"/v1/kv/{bucket}?values=1&limit=1000{cursor}")
        values.update((item["key"], item["value"]) for item in page["items"])
        if not page["more"]:
            return values
        cursor = f"&cursor={page['cursor']}"
