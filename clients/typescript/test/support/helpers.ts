import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { inject, onTestFinished } from 'vitest';
import { Client, type ClientOptions } from '../../src/node/index.js';

export const SIZES = [10, 2000, 200_000];
export const nodes = inject('nodes');
/** A retry after a slow response would change what a test sees, such as the kind of an error. */
export const client = new Client(nodes, { attemptTimeoutMs: 30_000, timeoutMs: 90_000 });

/** An object whose JSON has `size` bytes. */
export const documentOf = (size: number, letter = 'x') => ({ a: letter.repeat(size - 8) });
export const notApplied = (code: string) => ({ name: 'NotAppliedError', code });
export const unknownOutcome = (code: string) => ({ name: 'OutcomeUnknownError', code });
export const times = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));

/** Runs an HTTP server until the test ends, and returns its URL. */
export async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function relay(incoming: IncomingMessage, outgoing: ServerResponse, onResponse: (response: IncomingMessage) => void) {
  const upstream = request(
    nodes[0]! + incoming.url,
    { method: incoming.method, headers: incoming.headers, agent: false },
    onResponse,
  );
  incoming.pipe(upstream).on('error', () => outgoing.destroy());
}

export const forward: RequestListener = (incoming, outgoing) =>
  relay(incoming, outgoing, (response) => response.pipe(outgoing.writeHead(response.statusCode!, response.headers)));

/** The node applies the request, but the client's connection breaks. */
export const loseResponse: RequestListener = (incoming, outgoing) =>
  relay(incoming, outgoing, (response) => response.resume().on('end', () => outgoing.destroy()));

export const hang: RequestListener = () => {};

export function respond(status: number, body: object, headers = {}): RequestListener {
  return (incoming, outgoing) =>
    incoming.resume().on('end', () => outgoing.writeHead(status, headers).end(JSON.stringify(body)));
}

export const problem = (status: number, code: string, more = {}) => ({
  status,
  code,
  retryable: status === 503,
  indeterminate: false,
  ...more,
});
export const refuse = (status: number, code: string, more = {}) => respond(status, problem(status, code, more));

/** A client behind a proxy that handles its first requests with `script`, and forwards the rest to a node. */
export async function scripted(script: RequestListener[], options: ClientOptions = {}) {
  const requests: IncomingMessage[] = [];
  const url = await serve((incoming, outgoing) => {
    requests.push(incoming);
    (script.shift() ?? forward)(incoming, outgoing);
  });
  const sent = (header: string) => requests.map(({ headers }) => headers[header] as string | undefined);
  return { client: new Client(url, { discover: false, attemptTimeoutMs: 30_000, ...options }), requests, sent };
}
