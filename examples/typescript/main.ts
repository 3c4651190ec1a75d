// Calls Ouro through types that are generated from its OpenAPI description.
//
//   ouro bucket set bank conflict=strong
//   npm ci && npm run generate ../../api/openapi.yaml && npm start http://localhost:7070
import createClient from "openapi-fetch";

import type { paths } from "./ouro.js";

const ouro = createClient<paths>({ baseUrl: process.argv[2] });
const bucket = "bank";

// Values are raw bytes, so they bypass the JSON serializer.
const put = await ouro.PUT("/v1/kv/{bucket}/{key}", {
  params: { path: { bucket, key: "ts/ann" } },
  headers: { "Content-Type": "text/plain" },
  body: "100",
  bodySerializer: (body) => body,
});
if (put.error) throw new Error(put.error.detail);

// A generated client does not retry. If you add retries, send the same Idempotency-Key with each.
const transfer = await ouro.POST("/v1/txn/{bucket}", {
  params: { path: { bucket }, header: { "Idempotency-Key": crypto.randomUUID() } },
  body: {
    compare: [{ key: "ts/ann", op: ">=", number: 30 }],
    then: [
      { op: "add", key: "ts/ann", by: -30 },
      { op: "add", key: "ts/bob", by: 30 },
    ],
  },
});
if (transfer.error) {
  throw new Error(`${transfer.error.indeterminate ? "outcome unknown" : "not applied"}: ${transfer.error.detail}`);
}
console.log("transferred:", transfer.data.succeeded);

const page = await ouro.GET("/v1/kv/{bucket}", { params: { path: { bucket }, query: { prefix: "ts/", values: "1" } } });
if (page.error) throw new Error(page.error.detail);
// The response is a string only if the request asks for NDJSON.
if (typeof page.data !== "string") for (const item of page.data.items) console.log(item.key, item.value);
