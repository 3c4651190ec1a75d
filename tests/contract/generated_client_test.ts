// Uses the client that generate.mjs generates, as an application would. Compiling it tests the declared types.
import assert from "node:assert/strict";
import { test } from "node:test";

import { client } from "./generated/client.gen.js";
import { batch, createValue, deleteValue, getValue, listKeys, putValue } from "./generated/index.js";

assert.ok(process.env.OURO_URL, "generate.mjs runs this test");
client.setConfig({ baseUrl: process.env.OURO_URL });

const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);

async function read(bucket: string, key: string): Promise<Uint8Array> {
  const { data } = await getValue({ path: { bucket, key }, query: { r: 2 }, parseAs: "blob", throwOnError: true });
  return new Uint8Array(await data.arrayBuffer());
}

test("a value keeps its bytes", async () => {
  const path = { bucket: "files", key: "a/b c.bin" };
  const { response } = await putValue({ path, query: { w: 2, sloppy: false }, body: new Blob([bytes]), throwOnError: true });
  assert.equal(response.headers.get("Ouro-Warning"), null);
  assert.deepEqual(await read(path.bucket, path.key), bytes);
});

test("a value under a generated key keeps its bytes and its own type", async () => {
  const path = { bucket: "images" };
  await createValue({ path, headers: { "Content-Type": "image/png" }, body: new Blob([bytes]), throwOnError: true });
  const { data } = await listKeys({ path, throwOnError: true });
  assert.deepEqual(data.items.map((item) => item.content_type), ["image/png"]);
  assert.deepEqual(await read(path.bucket, data.items[0].key ?? ""), bytes);
});

test("a scan takes numbers and flags", async () => {
  const ops = ["a", "b", "c"].map((key) => ({ op: "put" as const, bucket: "letters", key, value: key.toUpperCase() }));
  await batch({ body: { ops }, throwOnError: true });
  const query = { limit: 2, values: true, reverse: true, timeout: 20_000 };
  const { data } = await listKeys({ path: { bucket: "letters" }, query, throwOnError: true });
  assert.deepEqual([data.items.map((item) => item.value), data.more], [["C", "B"], true]);
});

test("an error is a typed problem", async () => {
  const { error } = await deleteValue({ path: { bucket: "files", key: "absent" } });
  assert.deepEqual([error?.code, error?.retryable], ["not_found", false]);
});
