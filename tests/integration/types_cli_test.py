#!/usr/bin/env python3
"""The ouro command on documents, counters and sets, including export and import."""
import json
import os
import pathlib
import re
import select
import shlex
import subprocess
import time

import cluster
from cluster import run_ouro
from interchange_test import expiry_of, on_terminal

FAILED, USAGE, NOT_FOUND, CONFLICT, DENIED = 1, 2, 3, 4, 7
HUGE = '{"big":123456789012345678901234567890,"exact":1.10,"far":1e999}'
ODD_MEMBERS = ["", " ", "-v", "@file", "[a,b]", "a\tb\nc", "\x1b[2J", '"\\', "a&b=c+%20", "é😀", "list"]


def lines_of(records):
    return "".join(json.dumps(record) + "\n" for record in records).encode()


class Commands(cluster.ClusterTest):
    size = 1

    def setUp(self):
        self.address = f"127.0.0.1:{self.cluster.nodes[0].port}"

    def run_command(self, *arguments, expect=0, **more):
        done = run_ouro(*arguments, OURO_NODE=self.address, **more)
        self.assertEqual(done.returncode, expect, (arguments[:8], done.stderr))
        return done

    def output(self, *arguments, **more):
        return self.run_command(*arguments, **more).stdout.decode()

    def errors(self, *arguments, **more):
        return self.run_command(*arguments, **more).stderr.decode()

    def bucket(self, name, kind, *more):
        self.run_command("bucket", "set", name, f"type={kind}", *more)
        return name

    def members(self, bucket, key):
        lines = self.run_command("members", "list", bucket, key, "--json").stdout.splitlines()
        return [json.loads(line)["member"] for line in lines]

    def exported(self, bucket):
        lines = map(json.loads, self.run_command("export", bucket).stdout.splitlines())
        return sorted(lines, key=lambda line: (line.get("key", ""), line.get("member", "")))

    def run_curl(self, *arguments):
        line = self.output(*arguments, "--curl")
        return subprocess.run(["sh", "-c", line], capture_output=True, timeout=30, check=True).stdout.decode()

    def edit(self, bucket, key, script, expect=0):
        """Runs `ouro edit` with a shell script as the editor."""
        editor = pathlib.Path(self.temporary) / "editor.sh"
        editor.write_text(script)
        return self.errors("edit", bucket, key, VISUAL=f"sh {editor}", expect=expect)


class OneNode(Commands):
    def test_a_patch_comes_from_an_operand_a_file_or_standard_input(self):
        bucket = self.bucket("patched", "document")
        file = pathlib.Path(self.temporary) / "patch.json"
        file.write_text('{"b":{"c":1.10}}')
        self.run_command("put", bucket, "k", '{"gone":1}')
        self.run_command("patch", bucket, "k", '{"a":1e999}', "-w", "1")
        self.run_command("patch", bucket, "k", f"@{file}")
        self.run_command("patch", bucket, "k", "-", stdin=b'{"gone":null}')
        self.run_curl("patch", bucket, "k", '{"d":"it\'s"}')
        self.assertIn("bad_body", self.errors("patch", bucket, "k", "[1]", expect=FAILED))
        expected = '{"a":1e999,"b":{"c":1.10},"d":"it\'s"}'
        self.assertEqual(self.output("get", bucket, "k"), expected)
        self.assertEqual(self.output("scan", bucket, "--values"), f"k\t{expected}\n")
        self.run_command("del", bucket, "k")
        self.run_command("get", bucket, "k", expect=NOT_FOUND)

    def test_add_prints_the_sum_and_counts_a_retry_once(self):
        bucket = self.bucket("added", "counter")
        self.assertEqual(self.output("add", bucket, "k", "-3", "--ttl", "1h", "-w", "1"), "-3\n")
        for _ in range(2):
            self.assertEqual(self.output("add", bucket, "k", "10", "--idempotency-key", "once"), "7\n")
        unused = f"127.0.0.1:{cluster.free_ports(1)}"
        self.assertEqual(self.output("add", bucket, "k", "1", "--node", f"{unused},{self.address}"), "8\n")
        self.assertEqual(self.run_curl("add", bucket, "k", "1"), "9")
        self.assertIn("overflow", self.errors("add", bucket, "k", 2**63 - 1, expect=CONFLICT))
        found = json.loads(self.output("get", bucket, "k", "--json"))
        self.assertEqual((found["value"], found["bucket_type"]), ("9", "counter"))
        self.assertAlmostEqual(expiry_of(found), time.time() + 3600, delta=60)
        self.assertIn("no source of IDs", self.output("help", "add"))

    def test_members_stay_text(self):
        bucket = self.bucket("odd", "set")
        self.run_command("members", "add", "--", bucket, "k", *ODD_MEMBERS)
        self.assertEqual(self.members(bucket, "k"), sorted(ODD_MEMBERS, key=str.encode))
        for member in ODD_MEMBERS:
            self.assertEqual(self.output("members", "has", "--", bucket, "k", member), "")
        shown = on_terminal("members", "list", bucket, "k", "--node", self.address)
        self.assertEqual((shown.count(b"\n"), shown.count(b"\x1b")), (len(ODD_MEMBERS), 0))
        self.run_command("members", "remove", bucket, "k", "[a,b]", "absent")
        self.run_command("members", "has", bucket, "k", "[a,b]", expect=NOT_FOUND)
        self.run_command("members", "add", bucket, "k", "new", "x" * 4096, expect=USAGE)
        self.run_command("members", "has", bucket, "k", "new", expect=NOT_FOUND)
        self.run_curl("members", "add", bucket, "k", "new")
        self.run_command("members", "has", bucket, "k", "new")
        self.assertEqual(self.output("scan", bucket, "--values"), "k\n")
        self.run_command("del", bucket, "k")
        self.run_command("members", "list", bucket, "k", expect=NOT_FOUND)

    def test_a_large_set_takes_several_requests_and_pages(self):
        bucket, copy = self.bucket("large", "set"), self.bucket("large-copy", "set")
        members = [f"{number:04}" for number in range(1100)]
        self.run_command("members", "add", bucket, "k", "--file", "-", stdin="\n".join(members).encode())
        self.assertEqual(self.output("members", "list", bucket, "k", "--limit", "2"), "0000\n0001\n")
        self.assertIn("ouro members list large k", self.errors("get", bucket, "k"))
        lines = self.run_command("export", bucket).stdout
        self.assertIn("imported 1100 members", self.errors("import", "-", "--bucket", copy, stdin=lines))
        self.assertEqual(self.members(copy, "k"), members)

    def test_a_watch_names_the_member(self):
        bucket = self.bucket("watched", "set", "watch=true")
        self.run_command("members", "add", bucket, "k", "apples")
        words = [cluster.OURO, "watch", bucket, "--since", "0", "--values", "--node", self.address]
        with subprocess.Popen(words, stdout=subprocess.PIPE) as watch:
            try:
                self.assertTrue(select.select([watch.stdout], [], [], 30)[0])
                self.assertEqual(watch.stdout.readline(), b"put     k\tapples\n")
            finally:
                watch.kill()

    def test_a_wrong_operation_names_the_right_command_and_changes_nothing(self):
        document, counter, members = (self.bucket(f"wrong-{kind}", kind) for kind in ("document", "counter", "set"))
        for words, hint in [(["put", counter, "k", "1"], "ouro add wrong-counter k"),
                            (["put", members, "k", "1"], "ouro members add wrong-set k"),
                            (["add", document, "k", "1"], "ouro patch wrong-document k"),
                            (["members", "add", document, "k", "a"], "ouro patch wrong-document k"),
                            (["members", "list", counter, "k"], "ouro add wrong-counter k"),
                            (["members", "has", "plain", "k", "a"], "type=set"),
                            (["members", "list", "plain", "k"], "type=set"),
                            (["patch", "plain", "k", "{}"], "type=document"),
                            (["edit", counter, "k"], "ouro add wrong-counter k"),
                            (["edit", members, "k"], "ouro members add wrong-set k")]:
            self.assertIn(hint, self.errors(*words, expect=CONFLICT, VISUAL="false"))
        self.assertIn("type=counter", self.errors("add", "plain", "k", "1", expect=FAILED))
        for bucket in (document, counter, members):
            self.assertEqual(self.output("scan", bucket), "")

    def remedies(self, bucket, method, target, body, headers):
        """The commands that the error of a request names, and a function that sends it again."""
        def send():
            return self.cluster.nodes[0].ask(method, target.format(bucket), body, headers)
        return [shlex.split(line) for line in re.findall(r"ouro (bucket [^;]+)", send().json()["detail"])], send

    def test_every_remedy_of_an_error_works(self):
        add = ("POST", "/v1/kv/{}/k?add=1", None, {})
        conditional = ("PUT", "/v1/kv/{}/k", "1", {"If-None-Match": "*"})
        transaction = ("POST", "/v1/txn/{}", '{"then":[{"op":"put","key":"k","value":"1"}]}', {})
        for number, (properties, request, first, converts) in enumerate([
                ([], add, "type=counter", True),
                ([], ("PATCH", "/v1/kv/{}/k", '{"a":1}', {}), "type=document", True),
                ([], ("PATCH", "/v1/kv/{}/k", '{"add":["a"]}', {"Ouro-Type": "set"}), "type=set", False),
                ([], ("POST", "/v1/kv/{}/k?add=1&w=1", None, {}), "type=counter", False),
                ([], ("POST", "/v1/kv/{}/k?add=1&field=n", None, {}), "conflict=strong", True),
                ([], transaction, "conflict=strong", True),
                (["conflict=lww"], add, "type=counter", True),
                (["require_context=true"], add, "type=counter", True),
                (["require_context=true", "w=1"], conditional, "conflict=strong", True),
                (["type=document"], transaction, "conflict=strong", True),
                (["type=set"], conditional, "conflict=strong", False)]):
            with self.subTest(properties=properties, request=request):
                empty, used = f"empty-{number}", f"used-{number}"
                for bucket in (empty, used) if properties else ():
                    self.run_command("bucket", "set", bucket, *properties)
                commands, send = self.remedies(empty, *request)
                self.assertEqual((commands[0][:4], len(commands)), (["bucket", "set", empty, first], 1 + converts))
                self.run_command(*commands[0])
                self.assertLess(send().status, 300)
                if converts:
                    self.run_command("put", used, "kept", "{}")
                    commands, send = self.remedies(used, *request)
                    self.run_command(*commands[1], "--yes")
                    self.assertLess(send().status, 300)
                    self.assertEqual(self.output("get", used, "kept"), "{}")
        self.assertEqual(self.remedies("empty-4", "GET", "/v1/kv/{}/k?member=a", None, {})[0], [])
        self.assertEqual(self.errors("add", "advised-once", "k", "1", expect=FAILED).count("ouro bucket set"), 1)

    def test_an_edit_keeps_numbers_and_concurrent_changes(self):
        bucket = self.bucket("edited", "document")
        self.run_command("put", bucket, "k", HUGE)
        self.edit(bucket, "k", f"""'{cluster.OURO}' patch {bucket} k '{{"far":2e999}}' &&
            sed -i -e '/"big"/s/890,/891,/' -e '/"exact"/d' "$1"\n""")
        self.assertEqual(self.output("get", bucket, "k"), '{"big":123456789012345678901234567891,"far":2e999}')
        self.assertIn("nothing was changed", self.edit(bucket, "k", "true\n"))

    def test_an_edit_to_null_is_saved_for_put(self):
        bucket = self.bucket("nulled", "document")
        self.run_command("put", bucket, "k", '{"a":1}')
        errors = self.edit(bucket, "k", """echo '{"a":null,"b":2}' > "$1"\n""", expect=FAILED)
        saved = re.search(r"saved in (\S+)", errors)[1]
        self.addCleanup(os.remove, saved)
        self.assertIn('field "a" is null', errors)
        self.assertEqual(self.output("get", bucket, "k"), '{"a":1}')
        self.run_command("put", bucket, "k", f"@{saved}", "--ttl", "keep")
        self.assertEqual(self.output("get", bucket, "k"), '{"a":null,"b":2}')

    def assert_round_trip(self, source, kind):
        """Returns the lines, without bucket and expiry. The copy's TTL must not apply to them."""
        copy = self.bucket(f"{source}-copy", kind, "ttl=60")
        lines = self.run_command("export", source).stdout
        for _ in range(2):
            self.assertNotIn("warning", self.errors("import", "-", "--bucket", copy, stdin=lines))
        originals, copies = self.exported(source), self.exported(copy)
        for original, copied in zip(originals, copies):
            self.assertAlmostEqual(expiry_of(original) or 0, expiry_of(copied) or 0, delta=10)
        for line in originals + copies:
            self.assertEqual(line.pop("type"), kind)
            del line["bucket"]
            line["expires"] = "expires" in line
        self.assertEqual(originals, copies)
        return originals

    def test_documents_survive_export_and_import(self):
        bucket = self.bucket("documents", "document")
        self.run_command("put", bucket, "huge", HUGE, "--ttl", "1h")
        self.run_command("put", bucket, "null", '{"a":null,"b":{}}')
        lines = self.assert_round_trip(bucket, "document")
        self.assertEqual([(line["value"], line["expires"]) for line in lines],
                         [(HUGE, True), ('{"a":null,"b":{}}', False)])

    def test_a_document_over_the_limits_is_restored_only_from_an_export(self):
        bucket = self.bucket("wide", "document")
        wide = {"bucket": bucket, "key": "k", "value": {f"f{number}": 1 for number in range(1100)}}
        self.run_command("import", "-", stdin=lines_of([wide]), expect=FAILED)
        self.run_command("import", "-", stdin=lines_of([{**wide, "type": "document"}]))
        self.assertEqual(json.loads(self.output("get", bucket, "k")), wide["value"])

    def test_counters_survive_a_repeated_import(self):
        bucket = self.bucket("counters", "counter")
        sums = {"a": 0, "b": -2**63, "c": 2**63 - 1, "d": 2**70}
        records = [{"key": "b", "value": 5}] + [{"key": key, "value": total} for key, total in sums.items()]
        self.run_command("import", "-", "--bucket", bucket, stdin=lines_of(records))
        self.run_command("add", bucket, "e", "7", "--ttl", "1h")
        lines = self.assert_round_trip(bucket, "counter")
        self.assertEqual({line["key"]: int(line["value"]) for line in lines}, {**sums, "e": 7})
        self.assertEqual([line["key"] for line in lines if line["expires"]], ["e"])

    def test_sets_survive_export_and_import(self):
        bucket = self.bucket("sets", "set")
        records = [{"key_base64": "/wAB", "type": "set", "member": member} for member in [*ODD_MEMBERS, "\0"]]
        self.run_command("import", "-", "--bucket", bucket, stdin=lines_of(records))
        self.run_command("members", "add", bucket, "k", "a", "c")
        self.run_command("members", "add", bucket, "k", "b", "--ttl", "1h")
        lines = self.assert_round_trip(bucket, "set")
        self.assertCountEqual([line["member"] for line in lines], ["a", "b", "c", "\0", *ODD_MEMBERS])
        self.assertEqual([line["member"] for line in lines if line["expires"]], ["b"])
        self.assertFalse(any("value" in line for line in lines))

    def test_documents_and_counters_move_to_plain_buckets_and_back(self):
        self.run_command("bucket", "set", "moved-strong", "conflict=strong", "shards=1")
        for kind, value, content_type in (("document", '{"n":1.10}', "application/json"),
                                          ("counter", "-7", "text/plain")):
            line = lines_of([{"bucket": "gone", "key": "k", "type": kind, "value": value}])
            for target in ("moved-strong", "moved-default"):
                errors = self.errors("import", "-", "--bucket", target, stdin=line)
                self.assertEqual("plain values" in errors, target == "moved-default")
                exported = self.output("export", target)
                self.assertEqual(json.loads(exported)["content_type"], content_type)
                back = self.bucket(f"{target}-{kind}", kind)
                self.run_command("import", "-", "--bucket", back, stdin=exported.encode())
                self.assertEqual(self.output("get", back, "k").strip(), value)

    def test_a_bucket_of_tables_takes_no_import(self):
        self.run_command("bucket", "set", "tables", "conflict=strong", "type=dynamodb", "shards=1")
        for flags in ([], ["--dry-run"]):
            errors = self.errors("import", "-", "--bucket", "tables", *flags, stdin=b"key,value\na,1\n", expect=FAILED)
            self.assertIn("holds DynamoDB tables", errors)

    def test_typed_lines_do_not_create_their_own_bucket_without_its_type(self):
        self.run_command("put", "untyped", "k", "kept")
        lines = lines_of([{"bucket": "untyped", "key": "k", "type": "counter", "value": "1"}] * 3)
        for flags in ([], ["--dry-run"]):
            errors = self.errors("import", "-", *flags, stdin=lines, expect=FAILED)
            self.assertEqual(len(re.findall("ouro bucket set untyped '?type=counter", errors)), 1, errors)
        self.assertEqual(self.output("get", "untyped", "k"), "kept")

    def test_plain_records_become_documents_if_they_are_objects(self):
        bucket = self.bucket("plain-documents", "document")
        self.run_command("import", "-", "--bucket", bucket, "--key-field", "id", stdin=b"id,city\nann,Porto\n")
        self.assertEqual(self.output("get", bucket, "ann"), '{"city":"Porto","id":"ann"}')
        lines = b'{"key":"text","value":"hello"}\n{"key":"object","value":{"n":1.10}}\n'
        errors = self.errors("import", "-", "--bucket", bucket, stdin=lines, expect=FAILED)
        self.assertIn("imported 1 key, 1 rejected", errors)
        self.assertEqual(self.output("get", bucket, "object"), '{"n":1.10}')

    def test_a_type_without_a_bucket_counts_only_in_a_typed_target(self):
        line = b'{"key":"a","value":"x","type":"document"}'
        self.assertIn('unknown field "type"', self.errors("import", "-", "--bucket", "own-type", stdin=line))
        self.assertEqual(self.output("get", "own-type", "a"), "x")
        bucket = self.bucket("other-type", "set")
        self.assertIn("has type document", self.errors("import", "-", "--bucket", bucket, stdin=line, expect=FAILED))

    def test_a_member_file_may_have_a_byte_order_mark_and_crlf(self):
        bucket = self.bucket("marked", "set")
        file = pathlib.Path(self.temporary) / "members.txt"
        file.write_bytes(b"\xef\xbb\xbfann\r\nbob\r\n")
        self.run_command("members", "add", bucket, "k", "--file", file)
        self.assertEqual(self.members(bucket, "k"), ["ann", "bob"])

    def test_a_table_names_members(self):
        bucket = self.bucket("tabled", "set")
        for table in (b"key,member\nk,a\n", b"key,type,member\nk,set,b\n", b"key,value,member\nk,,c\n"):
            self.assertNotIn("warning", self.errors("import", "-", "--bucket", bucket, stdin=table))
        self.assertEqual(self.members(bucket, "k"), ["a", "b", "c"])
        self.run_command("put", "not-tabled", "k", "kept")
        for table in (b"key,member\nk,a\n", b"key,member\nk,\n"):
            self.run_command("import", "-", "--bucket", "not-tabled", stdin=table, expect=FAILED)
        self.assertEqual(self.output("get", "not-tabled", "k"), "kept")


class WithRoles(Commands):
    secure = True

    def run_command(self, *arguments, expect=0, token_file=None, **more):
        flags = self.cluster.cli_flags()
        done = run_ouro(*arguments, *flags[:-1], token_file or flags[-1], **more)
        self.assertEqual(done.returncode, expect, (arguments, done.stderr))
        return done

    def test_a_counter_is_deleted_only_if_its_add_is_permitted(self):
        bucket = self.bucket("guarded", "counter")
        self.run_command("add", bucket, "k", "5")
        lines = lines_of({"bucket": bucket, "key": key, "value": 9} for key in ("k", "new"))
        for verbs, code in [("write,delete", DENIED), ("read,delete", DENIED), ("read,write", DENIED),
                            ("read,write,delete", 0)]:
            name = verbs.replace(",", "-")
            token_file = pathlib.Path(self.temporary) / f"{name}.token"
            self.run_command("role", "set", name, f"{verbs}:{bucket}")
            self.run_command("user", "set", name, name)
            self.run_command("token", "create", name, "--file", token_file)
            errors = self.errors("import", "-", stdin=lines, token_file=token_file, expect=code)
            self.assertIn("2 rejected" if code else "imported 2 keys", errors)
            self.assertNotIn("run the import again", errors)
            self.assertEqual(self.output("scan", bucket, "--values"), "k\t5\n" if code else "k\t9\nnew\t9\n")


class WithoutQuorum(Commands):
    size = 3

    def test_records_rejected_without_a_quorum_exit_with_1(self):
        counters, sets = self.bucket("counters", "counter"), self.bucket("sets", "set")
        self.cluster.kill("n2")
        self.cluster.kill("n3")
        node = self.cluster.nodes[0]

        def rejects_writes():
            answer = node.put("probe", "v")
            return answer.status == 503 and not answer.json()["indeterminate"]
        cluster.wait_until(rejects_writes, 30, "writes are rejected without being tried")
        for bucket in ("b", counters, sets):
            errors = self.errors("import", "-", "--bucket", bucket, stdin=b'{"key":"k","value":"1"}', expect=FAILED)
            self.assertIn("1 rejected", errors)


if __name__ == "__main__":
    cluster.main()
