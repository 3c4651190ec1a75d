// Holds recorded requests and answers against the contract that the nodes served: check.mjs RECORDS
//
// tests/integration/cluster.py records when OURO_RECORD names a file. A route, status, header field or
// member that the contract does not know is an error, and so is an operation that was never tried with good
// and with bad input.
import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";

import Ajv from "ajv/dist/2020.js";
import formats from "ajv-formats";

// Line by line: the file can be longer than the longest string.
const records = [];
for await (const line of createInterface({ input: createReadStream(process.argv[2]) })) records.push(JSON.parse(line));
const bytesOf = (text) => Buffer.from(text ?? "", "base64");
const served = records.findLast((record) => record.target === "/openapi.json" && record.status === 200);
if (!served) throw new Error("nobody asked for /openapi.json, so there is no contract to compare with");
const contract = JSON.parse(bytesOf(served.answer));

/** Objects have the members that are named, unless they say otherwise. */
function close(node) {
  if (node === null || typeof node !== "object") return;
  if (node.type === "object" && node.properties && node.additionalProperties === undefined) {
    node.additionalProperties = false;
  }
  Object.values(node).forEach(close);
}
close(contract.components.schemas);
close(contract.paths);

const ajv = new Ajv({ strict: false, validateSchema: false, allErrors: true });
formats(ajv);
ajv.addSchema(contract, "contract");

const escape = (part) => encodeURIComponent(part.replaceAll("~", "~0").replaceAll("/", "~1"));
const pointer = (parts) => "contract#/" + parts.map(escape).join("/");
const resolved = (place) => {
  const at = (parts) => parts.reduce((node, part) => node?.[part], contract);
  const node = at(place);
  if (!node?.$ref) return { place, node };
  const next = node.$ref.slice(2).split("/");
  return { place: next, node: at(next) };
};
const validators = new Map();
function problems(place, value) {
  const $ref = pointer(place);
  if (!validators.has($ref)) validators.set($ref, ajv.compile({ $ref }));
  const validate = validators.get($ref);
  return validate(value) ? [] : validate.errors.map((error) => `${error.instancePath || "/"} ${error.message}`);
}

const patterns = Object.keys(contract.paths).map((path) => ({
  path,
  pattern: new RegExp("^" + path.replace("{key}", "(?:.+)").replace(/\{\w+\}/g, "[^/]+") + "$", "s"),
}));
// The most specific first: a key may look like anything.
patterns.sort((a, b) => b.path.split("{")[0].length - a.path.split("{")[0].length || b.path.length - a.path.length);

function bodyProblems(place, content, type, bytes) {
  const name = (type ?? "").split(";")[0].trim();
  const known = Object.keys(content ?? {});
  const match = known.find((each) => each === name) ?? known.find((each) => each === "*/*");
  if (!match) return bytes.length === 0 ? [] : [`a body of type "${name}" is not in the contract`];
  if (!content[match].schema) return [];
  const text = bytes.toString("utf8");
  return problems([...place, "content", match, "schema"], /[/+]json$/.test(name) ? JSON.parse(text) : text);
}

function headerProblems(place, headers, record) {
  return Object.entries(headers ?? {}).flatMap(([name, header]) => {
    const value = record.headers[name.toLowerCase()];
    if (value === undefined) return header.required ? [`the field ${name} is missing`] : [];
    return problems([...place, "headers", name, "schema"], value).map((problem) => `${name}: ${problem}`);
  });
}

const tried = new Map();
function judge(record) {
  // A key in the query stands for the same key in the path.
  const path = record.target.split("?")[0] + (/^[^?]*\/\?(.*&)?key=/.test(record.target) ? "key" : "");
  const found = patterns.find(({ pattern }) => pattern.test(path))?.path;
  const operation = found && contract.paths[found][record.method.toLowerCase() === "head" && !contract.paths[found].head
    ? "get" : record.method.toLowerCase()];
  if (!operation) return [404, 405, 400, 414].includes(record.status) ? [] : ["the route is not in the contract"];
  if (record.status === 404 && bytesOf(record.answer).includes('"no_such_route"')) return [];
  const method = operation === contract.paths[found].get ? "get" : record.method.toLowerCase();
  const answers = tried.get(operation.operationId) ?? { good: 0, bad: 0 };
  tried.set(operation.operationId, answers);
  record.status < 400 ? answers.good++ : answers.bad++;

  const status = [String(record.status), `${String(record.status)[0]}XX`].find((each) => operation.responses[each]);
  if (!status) return [`the status ${record.status} is not in the contract`];
  const { place, node } = resolved(["paths", found, method, "responses", status]);
  const bytes = bytesOf(record.answer);
  const asked = resolved(["paths", found, method, "requestBody"]);
  const good = record.status < 400 && operation.requestBody && !record.headers["content-encoding"];
  return [
    ...headerProblems(place, node.headers, record),
    ...(record.method === "HEAD" || record.cut ? [] : bodyProblems(place, node.content, record.headers["content-type"], bytes)),
    ...(good && !record.cut ? requestProblems(asked, record) : []),
  ];
}

/** What was accepted must have been as the contract wants it. */
function requestProblems({ place, node }, record) {
  const bytes = bytesOf(record.body);
  if (bytes.length === 0) return [];
  const [only] = Object.keys(node.content);
  return bodyProblems(place, node.content, only, bytes).map((problem) => `request: ${problem}`);
}

let failures = 0;
for (const record of records) {
  for (const problem of judge(record)) {
    failures++;
    if (failures <= 50) console.log(`${record.method} ${record.target.slice(0, 100)} ${record.status}: ${problem}`);
  }
}
/** Every example must satisfy the schema beside it. */
function checkExamples(place, node) {
  if (node === null || typeof node !== "object") return;
  for (const problem of node.schema && "example" in node ? problems([...place, "schema"], node.example) : []) {
    failures++;
    console.log(`the example at ${place.join(" ")}: ${problem}`);
  }
  for (const [name, inner] of Object.entries(node)) checkExamples([...place, name], inner);
}
checkExamples([], contract);
for (const [path, methods] of Object.entries(contract.paths)) {
  for (const [method, { operationId }] of Object.entries(methods)) {
    if (!operationId) continue;
    const { good, bad } = tried.get(operationId) ?? {};
    // What no node serves yet contract_test.py knows by name.
    if (good === undefined || (good > 0 && bad > 0)) continue;
    failures++;
    console.log(`${method.toUpperCase()} ${path} was tried ${good} times with good and ${bad} times with bad input`);
  }
}
console.log(`${records.length} answers of ${tried.size} operations, ${failures} problems`);
process.exit(failures > 0 ? 1 : 0);
