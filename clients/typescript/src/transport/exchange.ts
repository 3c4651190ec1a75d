// One HTTP request and its response, within limits of time and size.

import { toText } from '../util/bytes.js';
import { withLinkedAbort } from '../util/signals.js';
import type { Connection } from './platform.js';
import type { HttpResponse } from './reply.js';
import type { Message } from './request.js';
import { abortFailure, classify, type Failure } from './retry.js';

/** After decompression. */
const BODY_BYTES_MAX = 512 << 20;
/** The codes with which Node.js reports that one side rejected the other's certificate. */
const CERTIFICATE_ERROR = /CERT|^UNABLE_TO_VERIFY|^INVALID_(CA|PURPOSE)$|ALERT_(UNKNOWN_CA|DECRYPT_ERROR)/;

export type Outcome = HttpResponse | Failure;

export function isFailure(outcome: Outcome): outcome is Failure {
  return 'code' in outcome;
}

async function readBody(response: Response, onProgress: () => void): Promise<Uint8Array> {
  const reader = response.body?.getReader();
  const chunks: Uint8Array[] = [];
  let size = 0;
  while (reader) {
    onProgress();
    const { done, value } = await reader.read();
    if (done) break;
    size += value.length;
    if (size > BODY_BYTES_MAX) throw new RangeError('the response exceeds 512 MiB');
    chunks.push(value);
  }
  const body = new Uint8Array(size);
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
  const detail = `${node}: ${timedOut ? 'no response in time' : cause.message || cause.code}`;
  if (CERTIFICATE_ERROR.test(String(cause.code))) {
    return { code: 'untrusted', detail, cause, retry: 'elsewhere', indeterminate: false };
  }
  const code = !sent ? 'unreachable' : timedOut ? 'timeout' : 'connection_lost';
  return { code, detail, cause, retry: 'later', indeterminate: sent };
}

/** Never rejects. The attempt's timeout bounds the wait for the response's head, and each wait for its body. */
export function exchange(connection: Connection, node: string, message: Message): Promise<Outcome> {
  const { method, options, holdMs = 0, acceptedCode } = message.request;
  return withLinkedAbort([options.signal], async (controller) => {
    const sentAt = performance.now();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const restartTimer = () => {
      clearTimeout(timer);
      timer = setTimeout(() => controller.abort(), message.attemptTimeoutMs + holdMs);
    };
    try {
      restartTimer();
      const response = await connection.fetch(node + message.target, {
        method,
        headers: message.headers,
        body: message.body as BodyInit | undefined,
        signal: controller.signal,
        redirect: 'manual',
        cache: 'no-store',
      });
      const body = await readBody(response, restartTimer);
      return outcomeOf({ status: response.status, headers: response.headers, body, node, sentAt }, acceptedCode);
    } catch (error) {
      if (options.signal?.aborted) return abortFailure(options.signal, connection.mayHaveSent);
      const timedOut = controller.signal.aborted;
      controller.abort(); // discards the rest of the body
      return networkFailure(node, error, connection.mayHaveSent, timedOut);
    } finally {
      clearTimeout(timer);
    }
  });
}
