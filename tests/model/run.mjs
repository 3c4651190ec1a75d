// Random histories on three real nodes, one of which dies in the middle, held against siblings.mjs.
//
//   node tests/model/run.mjs [--seconds N] [--seed N --path P --replay R]
//
// What fails is told with its seed, path and replay, which bring the same history back; only what a node's death
// does at which moment may differ.
import assert from "node:assert/strict";
import { parseArgs } from "node:util";

import * as fc from "fast-check";

import { Cluster } from "./cluster.mjs";
import { deaths, requests } from "./commands.mjs";
import { Siblings } from "./siblings.mjs";

const { values } = parseArgs({
  options: { seconds: { type: "string", default: "30" }, seed: { type: "string" }, path: { type: "string" }, replay: { type: "string" } },
});
const seed = values.seed ? Number(values.seed) : Date.now() % 2 ** 31;

const cluster = await new Cluster().start();
const replacements = { all: 0, complete: 0 };
let histories = 0;

const play = async (commands) => {
  const model = new Siblings();
  const world = { cluster, bucket: `m${++histories}`, ask: (...request) => cluster.ask(...request) };
  try {
    await fc.asyncModelRun(() => ({ model, real: world }), commands);
  } finally {
    const dead = cluster.up.indexOf(false);
    if (dead >= 0) await cluster.revive(dead);
  }
  if (commands.toString().includes("kill")) return;
  replacements.all += model.replacements.all;
  replacements.complete += model.replacements.complete;
};

let last = Promise.resolve(); // fast-check does not wait for it when the time is over
const history = (commands) => (last = play(commands));

/** Of what there is time for, in `share` of it. */
const check = async (kinds, share) => {
  const property = fc.asyncProperty(fc.commands(kinds, { maxCommands: 60, size: "max", replayPath: values.replay }), history);
  const time = Number(values.seconds) * 1000 * share;
  let outcome;
  const keepOutcome = () => ({ onAllRunsComplete: (details) => void (outcome = details) });
  const error = await fc.assert(property, {
    seed, path: values.path, numRuns: 1_000_000, endOnFailure: false,
    plugins: [keepOutcome, fc.interruptAfterTimeLimit(time)],
  }).catch((reported) => reported);
  await last.catch(() => {});
  return { ...outcome, failed: error !== undefined, error };
};

let failed = false;
try {
  for (const [name, kinds, share] of [["requests", requests, 0.4], ["a node dies", [...requests, ...deaths], 0.6]]) {
    const before = histories;
    const outcome = await check(kinds, share);
    if (outcome.failed) {
      failed = true;
      console.log(outcome.error);
      console.log(`again: node tests/model/run.mjs --seed ${outcome.seed} --path ${outcome.counterexamplePath} --replay ${/replayPath="([^"]+)"/.exec(outcome.counterexample?.[0])?.[1] ?? ""}`);
    }
    console.log(`${name}: ${histories - before} histories, seed ${outcome.seed}, ${outcome.failed ? "FAILED" : "all as the model says"}`);
  }
  // Now and then another replica coordinates, and does not know the last write yet.
  assert(replacements.complete >= 0.95 * replacements.all, `writes without a context replace what is there: ${JSON.stringify(replacements)}`);
} finally {
  await cluster.stop();
}
process.exit(failed ? 1 : 0);
