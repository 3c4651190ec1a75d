// Runs any number of operations as batch requests, and retries each operation by itself.

import { errorOf, OuroError, OutcomeUnknownError, type Problem } from '../errors.js';
import { isClusterBound, type ClusterIdentity } from '../transport/cluster-identity.js';
import { decodeJson, required } from '../transport/reply.js';
import { backOff, classify, suggestsCutOff } from '../transport/retry.js';
import type { Transport } from '../transport/transport.js';
import { WriteAttempts } from '../transport/write-attempts.js';
import { toBytes } from '../util/bytes.js';
import { checkOptions } from '../util/checks.js';
import { encodeJson } from '../util/json.js';
import type { Op } from './op.js';
import { CALL_OPTIONS, type CallOptions } from './options.js';
import { Result, type ResultJson } from './result.js';
import type { Target } from './target.js';

const CHUNK_OPERATIONS_MAX = 1000;
const CHUNK_BYTES_MAX = 4 << 20;

/** An operation and its outcome so far. */
interface Pending {
  readonly op: Op;
  /** Absent for a get, and until the write has a key. */
  write?: WriteAttempts;
  outcome?: Result | OuroError;
}

/** The operations of one request. The other fields are those of Request. */
interface Round {
  readonly pending: Pending[];
  reconnect: boolean;
  readonly cluster?: ClusterIdentity;
}

/** Records the failure of an attempt, which never hides an earlier indeterminate one. */
function fail(each: Pending, problem: Problem, indeterminate: boolean): void {
  each.write?.fail(indeterminate);
  each.outcome = errorOf(problem, each.write?.indeterminate ?? false, each.write?.key);
}

/** Runs of operations on distinct keys, so that retrying some of them reorders nothing. */
function splitIntoChunks(operations: Pending[]): Pending[][] {
  const chunks: Map<string | undefined, Pending>[] = [];
  let total = 0;
  for (const each of operations) {
    const size = toBytes(encodeJson(each.op)).length;
    const key = each.op.key_base64;
    let chunk = chunks.at(-1);
    if (!chunk || chunk.has(key) || chunk.size === CHUNK_OPERATIONS_MAX || total + size > CHUNK_BYTES_MAX) {
      chunks.push((chunk = new Map()));
      total = 0;
    }
    chunk.set(key, each);
    total += size;
  }
  return chunks.map((chunk) => [...chunk.values()]);
}

/** Sends one request, and returns the operations to retry. */
async function sendRound(transport: Transport, round: Round, options: CallOptions): Promise<Round> {
  const { pending, reconnect, cluster } = round;
  const reply = await transport.send({
    method: 'POST',
    path: '/v1/batch',
    json: { ops: pending.map(({ op, write }) => ({ ...op, idempotency_key: write?.key })) },
    writes: true,
    isRetry: pending.some(({ write }) => write?.isRetry),
    holdMs: transport.attemptTimeoutMs(options), // the node may queue a batch
    omitTimeout: true,
    reconnect,
    cluster,
    options,
  });
  const next: Round = { pending: [], reconnect: false, cluster: reply.cluster };
  decodeJson(reply, ({ results }: { results: ResultJson[] }) => {
    for (const [i, each] of pending.entries()) {
      const result = required(results[i]);
      if (reply.afterIndeterminate) each.write?.fail(true);
      if (required(result.status) <= 300 || result.code === 'not_found') {
        each.outcome = new Result(result);
        continue;
      }
      const failure = classify(result.status, result);
      fail(each, failure, failure.indeterminate);
      if (each.write?.failOrRenew(failure) || failure.retry === 'later') next.pending.push(each);
      next.reconnect ||= suggestsCutOff(failure);
    }
  });
  // A node that is cut off responds with 200, and fails the operations one by one.
  if (next.reconnect) transport.reportFailure(reply.node, true);
  return next;
}

/** Gives every operation its outcome. Returns the error if a request failed as a whole. */
async function runChunk(transport: Transport, first: Round, options: CallOptions): Promise<OuroError | undefined> {
  const deadline = transport.deadline(options);
  // Each key sees at most one operation, so all can be in one session. A strong bucket needs distinct idempotency
  // keys, so their births differ.
  let session = transport.sessions.acquire();
  const inSession = first.pending.filter(({ op, write }) => op.op !== 'get' && !write);
  for (const each of inSession) {
    session = { ...session, birth: session.birth + 1 };
    each.write = new WriteAttempts(session);
  }
  let round = first;
  let failure: OuroError | undefined;
  try {
    for (let rounds = 1; ; rounds++) {
      round = await sendRound(transport, round, options);
      if (round.pending.length === 0 || !(await backOff(rounds, deadline, options.signal))) break;
    }
  } catch (error) {
    if (!(error instanceof OuroError)) throw error;
    failure = error;
    for (const each of round.pending) fail(each, error, error instanceof OutcomeUnknownError);
  }
  if (!inSession.some(({ write }) => write?.indeterminate)) transport.sessions.release(session);
  return failure;
}

/** After a request has failed as a whole, the remaining operations are not sent. */
export async function runBatch<T>(
  { transport, bucket }: Target,
  operations: Iterable<Op>,
  options: CallOptions,
): Promise<(Result<T> | OuroError)[]> {
  checkOptions(options, CALL_OPTIONS);
  const original = transport.cluster;
  const all: Pending[] = Array.from(operations, (op) => ({
    op: { ...op, bucket },
    write: op.idempotency_key ? new WriteAttempts(op.idempotency_key) : undefined,
  }));
  let stopped: OuroError | undefined;
  for (const chunk of splitIntoChunks(all)) {
    if (stopped) {
      const detail = `not sent, because an earlier request failed: ${stopped.detail}`;
      for (const each of chunk) fail(each, { code: stopped.code, detail }, false);
    } else {
      const cluster = chunk.some(({ op }) => isClusterBound(op)) ? original : undefined;
      stopped = await runChunk(transport, { pending: chunk, reconnect: false, cluster }, options);
    }
  }
  return all.map(({ outcome }) => outcome as Result<T> | OuroError);
}
