// One HTTP request and its response, within limits of time and size.

import { errorOf, OuroError } from '../errors.js';
import { toText } from '../util/bytes.js';
import { onAbort } from '../util/signals.js';
import type { Connection } from './platform.js';
import { decodeJson, type HttpResponse } from './reply.js';
import type { Message } from './request.js';
import { abortFailure, classify, needsReconnect, type Failure } from './retry.js';

/** Also after decompression. */
export const BODY_BYTES_MAX = 512 << 20;
/** The codes with which Node.js reports that one side rejected the other's certificate. */
const CERTIFICATE_ERROR = /CERT|^UNABLE_TO_VERIFY|^INVALID_(CA|PURPOSE)$|ALERT_(UNKNOWN_CA|DECRYPT_ERROR)/;

export type Outcome = HttpResponse | Failure;

export function isFailure(outcome: Outcome): outcome is Failure {
  return 'code' in outcome;
}

/** Whether the connection can serve another request. */
export function isReusable(outcome: Outcome, { request }: Message): boolean {
  return outcome.status !== undefined && !(isFailure(outcome) && needsReconnect(outcome, request.longPoll));
}

/** The converted JSON of a response, or why there is none. */
export function decoded<Json, T>(
  outcome: Outcome,
  convert: (json: Json, response: HttpResponse) => T,
): T | OuroError {
  if (isFailure(outcome)) return errorOf(outcome, false);
  try {
    return decodeJson(outcome, (json: Json) => convert(json, outcome));
  } catch (error) {
    if (error instanceof OuroError) return error;
    throw error;
  }
}

function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const body = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    body.set(chunk, offset);
    offset += chunk.length;
  }
  return body;
}

function parseProblem(body: Uint8Array): unknown {
  try {
    return JSON.parse(toText(body));
  } catch {
    return undefined; // such as a proxy's error page, which classify() reports
  }
}

function outcomeOf(response: HttpResponse, acceptedCode: string | undefined): Outcome {
  if (response.status >= 200 && response.status <= 300) return response;
  const failure = classify(response.status, parseProblem(response.body));
  if (failure.code === acceptedCode) return response;
  return { ...failure, retryAfterMs: 1000 * Math.max(Number(response.headers.get('Retry-After')) || 0, 0) };
}

function networkFailure(node: string, error: unknown, sent: boolean, timedOut: boolean): Failure {
  const cause = ((error as Error).cause ?? error) as Error & { code?: unknown };
  const detail = `${node}: ${cause.message || cause.code}`;
  if (CERTIFICATE_ERROR.test(String(cause.code))) {
    return { code: 'untrusted', detail, cause, retry: 'elsewhere', indeterminate: false };
  }
  const code = !sent ? 'unreachable' : timedOut ? 'timeout' : 'connection_lost';
  return { code, detail, cause, retry: 'later', indeterminate: sent };
}

/** Never rejects. The attempt's timeout bounds each wait for the response. */
export function exchange(connection: Connection, node: string, message: Message): Promise<Outcome> {
  const { options, holdMs = 0, acceptedCode } = message.request;
  const { signal } = options;
  if (signal?.aborted) return Promise.resolve(abortFailure(signal, false));
  return new Promise((resolve) => {
    const limitMs = message.attemptTimeoutMs + holdMs;
    const sentAt = performance.now();
    const chunks: Uint8Array[] = [];
    let size = 0;
    let progressAt: number | undefined;

    const finish = (outcome: Outcome) => {
      clearTimeout(timer);
      unsubscribe?.();
      if (outcome.status === undefined) connection.abort();
      resolve(outcome);
    };
    const fail = (error: unknown, timedOut = false) =>
      finish(networkFailure(node, error, connection.mayHaveSent, timedOut));
    const onTimer = () => {
      const leftMs = progressAt === undefined ? 0 : progressAt + limitMs - performance.now();
      if (leftMs > 0) timer = setTimeout(onTimer, leftMs);
      else fail(new Error('no response in time'), true);
    };
    const onData = (chunk: Uint8Array) => {
      progressAt = performance.now();
      size += chunk.length;
      if (size <= BODY_BYTES_MAX) chunks.push(chunk);
      else fail(new RangeError('the response exceeds 512 MiB'));
    };

    let timer = setTimeout(onTimer, limitMs);
    const unsubscribe = signal && onAbort(signal, () => finish(abortFailure(signal, connection.mayHaveSent)));
    connection
      .send(message, onData)
      .then(({ status, headers }) => outcomeOf({ status, headers, body: joined(chunks), node, sentAt }, acceptedCode))
      .then(finish, fail);
  });
}
