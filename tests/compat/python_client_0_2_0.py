"""A program written against the Python client of Ouro 0.2.0.

It must keep passing without edits: a change that breaks it breaks users' programs too.

usage: python_client_0_2_0.py NODE SECURITY_DIR

The node has the watched buckets `python` and `python-strong`, and clients/admin.crt is in SECURITY_DIR.
"""
import pathlib
import sys

import ouro
from ouro import Compare, Op, WriteOptions

WAIT = 120


def error_of(call, *arguments, **keywords):
    try:
        call(*arguments, **keywords)
    except (ouro.Error, ValueError) as error:
        return error
    raise AssertionError(f"{call} did not fail")


def use_keys(bucket):
    assert isinstance(bucket, ouro.Bucket) and bucket.name == "python"
    absent = bucket.get(key="k", consistency="all")
    assert isinstance(absent, ouro.Entry) and absent.values == () and absent.value is None
    written = bucket.put(key=b"k", value="first", options=WriteOptions(
        content_type="text/plain", meta={"by": "Ana"}, ttl=3600, context=absent.context, consistency="all",
        durability="disk", idempotency_key="first"))
    assert written == ouro.Written(etag=written.etag, context=written.context) and written.context
    assert bucket.get("k").values == (
        ouro.Value(data=b"first", content_type="text/plain", etag=written.etag, meta={"by": "Ana"}),)

    bucket.put("k", b"second", WriteOptions(context=absent.context))
    assert isinstance(error_of(lambda: bucket.get("k").value), ValueError)
    merged = bucket.update(key="k", function=lambda entry: b"+".join(sorted(each.data for each in entry.values)),
                           options=WriteOptions(content_type="a/b"))
    assert merged.value == bucket.get("k").value == b"first+second" and merged.values[0].content_type == "a/b"
    assert ouro.KEEP is ouro.Change.KEEP and bucket.update("k", lambda entry: ouro.KEEP).value == b"first+second"
    assert ouro.DELETE is ouro.Change.DELETE and bucket.update("k", lambda entry: ouro.DELETE).value is None
    assert bucket.delete(key="k", options=WriteOptions()) is None


def use_batches_and_scans(bucket):
    results = bucket.batch(operations=[
        *(Op.put(key=f"scan/{name}", value=name, options=WriteOptions(ttl=0)) for name in "abcde"),
        Op.delete(key="scan/e", options=WriteOptions()), Op.get(key="scan/a"), Op.put("", "no key")])
    assert [result.status for result in results[:7]] == [201] * 5 + [204, 200]
    assert isinstance(results[6], ouro.Result) and results[6].value == b"a" and results[6].context
    assert results[6].etag == results[0].etag and isinstance(results[7], ouro.NotApplied)

    scan = bucket.scan(prefix="scan/", start="scan/b", end="scan/d", values=True, reverse=True, snapshot=False,
                       page_size=1, consistency="all")
    assert isinstance(scan, ouro.Scan) and isinstance(item := next(scan), ouro.Item)
    assert (item.key, item.value.data, item.size, item.siblings) == (b"scan/c", b"c", 1, 1)
    assert [item.key for item in scan] == [b"scan/b"]


def use_watches(bucket, strong):
    watch = bucket.watch(prefix="watched/", since="now")
    assert isinstance(watch, ouro.Watch) and watch.next(wait=0) is None
    cursor, written = watch.cursor, bucket.put("watched/k", "v")
    event = watch.next(WAIT)
    assert event == ouro.Event(kind="put", key=b"watched/k", etag=written.etag, context=event.context)
    assert next(iter(bucket.watch("watched/", since=cursor))).key == b"watched/k"

    strong.put("watched/k", "v")
    snapshot = strong.scan("watched/", snapshot=True)
    assert len(list(snapshot)) == 1
    strong.delete("watched/k")
    assert strong.watch("watched/", since=snapshot.since).next(WAIT).kind == "delete"


def use_transactions(strong):
    created = strong.put("k", "v", WriteOptions(if_absent=True))
    etag = strong.put("k", "w", WriteOptions(if_match=created.etag)).etag
    assert strong.add(key="n", amount=7, options=WriteOptions()) == 7
    result = strong.transact(
        compare=[Compare.exists(key="absent", wanted=False), Compare.etag(key="k", op="==", etag=etag),
                 Compare.value(key="k", op="!=", value="v"), Compare.number(key="n", op=">=", number=7)],
        then=[Op.add(key="n", amount=-2), Op.append(key="k", value="x"), Op.get("k")],
        otherwise=[], idempotency_key="transfer")
    assert isinstance(result, ouro.TransactionResult) and result.succeeded and result.compared == (True,) * 4
    assert [each.value for each in result.results] == [b"5", None, b"wx"]
    result = strong.transact([Compare.exists("absent")], [], [Op.get("absent")])
    assert not result.succeeded and result.results[0].status == 404

    operation, compare = Op.add("n", 1), Compare.number("n", "<", 2)
    assert Op(verb=operation.verb, key=operation.key, fields=operation.fields).to_json()["op"] == "add"
    assert Compare(key=compare.key, op=compare.op, operand=compare.operand).to_json()["number"] == 2
    assert ouro.Result.from_json(document={"status": 404}).status == 404


def use_locks(strong):
    with ouro.Lock(bucket=strong, name="job", ttl=600, wait=WAIT) as lock:
        assert lock.held and not lock.wait_until_lost(wait=0)
        lock.fenced.put("leased", "v", WriteOptions(lease=lock.lease))
        assert error_of(ouro.Lock, strong, "job", wait=0).code == "lock_held"
    assert not lock.held and strong.get("leased").value is None
    successor = ouro.Lock(strong, "job", ttl=600)
    assert successor.token > lock.token and error_of(lock.fenced.put, "k", "late").code == "fenced"
    successor.release()


def use_errors(strong):
    error = error_of(strong.put, "k", "v", WriteOptions(if_absent=True))
    assert isinstance(error, ouro.NotApplied) and (error.code, error.status) == ("precondition_failed", 412)
    assert error.detail and error.code in str(error)
    error = error_of(strong.put, "k", "v", WriteOptions(if_absent=True, idempotency_key="sent before"))
    assert isinstance(error, ouro.OutcomeUnknown) and error.idempotency_key == "sent before"
    assert isinstance(ouro.Error(code="c", detail="d", status=0, idempotency_key=None), Exception)


def main(node, security):
    with ouro.Client(nodes=[node], token=(security / "admin.token").read_text(), ca_file=security / "ca.crt",
                     discover=True, timeout=WAIT, attempt_timeout=30) as client:
        bucket, strong = client.bucket(name="python"), client.bucket("python-strong")
        use_keys(bucket)
        use_batches_and_scans(bucket)
        use_watches(bucket, strong)
        use_transactions(strong)
        use_locks(strong)
        use_errors(strong)
        assert f"https://{node}" in client.nodes
    client = ouro.Client(node, ca_file=security / "ca.crt", cert_file=security / "clients" / "admin.crt",
                         key_file=security / "clients" / "admin.key", discover=False)
    assert client.bucket("python").get("scan/a").value == b"a"
    client.close()


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]))
