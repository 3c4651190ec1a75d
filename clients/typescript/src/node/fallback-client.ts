// HTTP with node:http, for processes in which undici cannot run.

import { request } from 'node:http';
import type { Socket } from 'node:net';
import type { Message } from '../transport/request.js';

/** The part of undici's Client that a connection uses. */
export interface HttpClient {
  dispatch(
    request: Pick<Message, 'headers' | 'body'> & { method: Message['request']['method']; path: string },
    handler: {
      onRequestStart(): void;
      onResponseError(controller: unknown, error: Error): void;
      onResponseStart(controller: { rawHeaders?: unknown }, status: number): void;
      onResponseData(controller: unknown, chunk: Buffer): void;
      onResponseEnd(): void;
    },
  ): void;
}

/** Sends nothing if a library that wraps node:http gives the request another socket. */
export function fallbackClientOn(socket: Socket, url: URL, maxHeaderSize: number): HttpClient {
  const options = { host: url.hostname, port: url.port, setHost: false, maxHeaderSize, createConnection: () => socket };
  return {
    dispatch({ method, path, headers, body }, handler) {
      const fail = (error: Error) => handler.onResponseError(undefined, error);
      if (!socket.writable) return fail(new Error('the connection was closed'));
      const outgoing = request({ ...options, method, path, headers }).on('error', fail);
      outgoing.maxHeadersCount = 0; // no limit besides the size
      outgoing.setHeader('host', url.host).setHeader('connection', 'keep-alive');
      outgoing.on('socket', (assigned) => {
        if (assigned === socket) return void outgoing.end(body);
        fail(new Error('a library intercepts node:http, and WebAssembly is unavailable'));
        outgoing.destroy();
      });
      outgoing.on('response', (incoming) => {
        const rawHeaders = incoming.rawHeaders.map((field) => Buffer.from(field, 'latin1'));
        handler.onResponseStart({ rawHeaders }, incoming.statusCode!);
        incoming.on('data', (chunk: Buffer) => handler.onResponseData(undefined, chunk));
        incoming.on('error', fail).on('end', handler.onResponseEnd);
      });
    },
  };
}
