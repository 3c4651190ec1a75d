// What clients do, each as a request to a node and as a step of the model.
import assert from "node:assert/strict";

import * as fc from "fast-check";

let written = 0;
const path = (world, key) => `/v1/kv/${world.bucket}/${key}`;

/** The writes that a GET shows, by its status and body. */
function shownBy({ status, text }) {
  if (status === 404) return new Set();
  if (status === 200) return new Set([Number(text)]);
  assert.equal(status, 300, text);
  const { values } = JSON.parse(text);
  assert(values.length > 1, "300 is for several values");
  return new Set(values.map(({ value }) => Number(value)));
}

/** Takes over what an answer to a write says: of a request alone, or of one in a batch. */
function noteWrite(model, key, number, context, { status, token, problem, siblings }) {
  const known = model.key(key);
  if (problem?.indeterminate) return known.writeMaybe(number);
  const good = number === undefined ? [204, 404] : [201, 204];
  assert(good.includes(status), `${status} ${JSON.stringify(problem)}`);
  assert(token, "an answer about a key has a context");
  model.remember(key, token, known.write(number, context?.[1]));
  if (number !== undefined && !context) {
    model.replacements.all++;
    if (!siblings) model.replacements.complete++;
  }
}

class Command {
  constructor(node, key, choice) {
    Object.assign(this, { node, key, choice });
  }
  check() {
    return true;
  }
  toString() {
    const { node, key, choice } = this;
    const about = [`n${node + 1}`, key, choice === null || choice === undefined ? undefined : `context ${choice}`];
    return `${this.constructor.name}(${about.filter(Boolean).join(", ")})`;
  }
}

class Put extends Command {
  async run(model, world) {
    const number = ++written;
    const context = model.context(this.key, this.choice);
    const headers = { "Content-Type": "text/plain", ...(context && { "Ouro-Context": context[0] }) };
    const answer = await world.ask(this.node, "PUT", path(world, this.key), headers, String(number));
    const { status, problem } = answer;
    noteWrite(model, this.key, number, context, { status, problem, token: answer.headers["ouro-context"], siblings: answer.headers["ouro-siblings"] });
  }
}

class Delete extends Command {
  async run(model, world) {
    const context = model.context(this.key, this.choice);
    const answer = await world.ask(this.node, "DELETE", path(world, this.key), context && { "Ouro-Context": context[0] });
    noteWrite(model, this.key, undefined, context, { ...answer, token: answer.headers["ouro-context"] });
  }
}

class Get extends Command {
  async run(model, world) {
    const answer = await world.ask(this.node, "GET", path(world, this.key));
    model.remember(this.key, answer.headers["ouro-context"], model.key(this.key).read(shownBy(answer)));
    if (answer.status !== 200) return;
    const { etag } = answer.headers;
    const again = await world.ask(this.node, "GET", path(world, this.key), { "If-None-Match": etag });
    assert.deepEqual([again.status, again.text], [304, ""], "nothing has changed since");
    const other = await world.ask(this.node, "GET", path(world, this.key), { "If-Match": '"00"' });
    assert.equal(other.status, 412, "it is another value");
  }
}

class Refused extends Command {
  async run(model, world) {
    const conditional = await world.ask(this.node, "PUT", path(world, this.key), { "If-None-Match": "*" }, "refused");
    assert.deepEqual([conditional.status, conditional.problem.code], [400, "cas_needs_strong"]);
    const foreign = model.context("another", 0);
    if (!foreign || this.key === "another") return;
    const mixed = await world.ask(this.node, "PUT", path(world, this.key), { "Ouro-Context": foreign[0] }, "refused");
    assert.deepEqual([mixed.status, mixed.problem.code], [400, "bad_context"]);
  }
}

class List extends Command {
  async run(model, world) {
    const answer = await world.ask(this.node, "GET", `/v1/kv/${world.bucket}?values=1`);
    assert.equal(answer.status, 200, answer.text);
    const items = new Map(JSON.parse(answer.text).items.map((item) => [item.key, item]));
    for (const [name, key] of model.keys) key.listed(items.has(name) ? Number(items.get(name).value) : undefined);
    for (const name of items.keys()) assert(model.keys.has(name), `${name} was never written`);
  }
}

class Batch extends Command {
  constructor(node, parts) {
    super(node);
    this.parts = parts;
  }
  toString() {
    return `Batch(n${this.node + 1}, ${this.parts.map(({ op, key, choice }) => `${op} ${key}${choice === null ? "" : ` context ${choice}`}`).join("; ")})`;
  }
  async run(model, world) {
    const asked = this.parts.map(({ op, key, choice }) => {
      const context = op === "get" ? undefined : model.context(key, choice);
      return { op, key, context, number: op === "put" ? ++written : undefined };
    });
    const ops = asked.map(({ op, key, context, number }) => ({
      op, key, bucket: world.bucket, ...(number && { value: String(number) }), ...(context && { context: context[0] }),
    }));
    const answer = await world.ask(this.node, "POST", "/v1/batch", { "Content-Type": "application/json" }, JSON.stringify({ ops }));
    assert.equal(answer.status, 200, answer.text);
    const { results } = JSON.parse(answer.text);
    assert.equal(results.length, ops.length);
    results.forEach((result, at) => {
      const { op, key, context, number } = asked[at];
      if (op !== "get") return noteWrite(model, key, number, context, { status: result.status, token: result.context, problem: result, siblings: result.siblings });
      const text = result.status === 300 ? JSON.stringify(result) : result.value;
      model.remember(key, result.context, model.key(key).read(shownBy({ status: result.status, text })));
    });
  }
}

class Kill extends Command {
  check(model) {
    return !model.down;
  }
  async run(model, world) {
    model.down = true;
    await world.cluster.kill(this.node);
  }
  toString() {
    return `kill -9 n${this.node + 1}`;
  }
}

class Start extends Command {
  check(model) {
    return model.down;
  }
  async run(model, world) {
    model.down = false;
    await world.cluster.revive(world.cluster.up.indexOf(false));
  }
  toString() {
    return "start it again";
  }
}

const node = fc.nat(2);
const key = fc.constantFrom("a", "b/c", "another");
const choice = fc.option(fc.nat(9));
const make = (Kind, ...parts) => fc.tuple(...parts).map((values) => new Kind(...values));

const part = fc.record({ op: fc.constantFrom("put", "get", "delete"), key, choice });
export const requests = [
  make(Put, node, key, choice),
  make(Put, node, key, choice),
  make(Get, node, key),
  make(Get, node, key),
  make(Delete, node, key, choice),
  make(Batch, node, fc.array(part, { minLength: 1, maxLength: 5 })),
  make(List, node),
  make(Refused, node, key),
];
export const deaths = [make(Kill, node), fc.constant(new Start())];
