// Generates a TypeScript client from the description that a node serves, compiles generated_client_test.ts
// against it, and runs that test on the node.
import { execFileSync } from "node:child_process";
import { join } from "node:path";

import { createClient } from "@hey-api/openapi-ts";

import { Cluster } from "../model/cluster.mjs";

const here = import.meta.dirname;
const cluster = await new Cluster().start();
try {
  const env = { ...process.env, OURO_URL: `http://127.0.0.1:${cluster.ports[0]}` };
  const node = (...words) => execFileSync(process.execPath, words, { cwd: here, env, stdio: "inherit" });
  await createClient({
    input: JSON.parse((await cluster.ask(0, "GET", "/openapi.json")).text),
    output: { path: join(here, "generated"), tsConfigPath: join(here, "tsconfig.json") },
    logs: { file: false, level: "silent" },
  });
  node("node_modules/typescript/bin/tsc");
  node("compiled/generated_client_test.js");
} finally {
  await cluster.stop();
}
