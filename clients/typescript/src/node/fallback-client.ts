// HTTP with node:http, for processes in which undici cannot run.

import { request } from 'node:http';
import type { Socket } from 'node:net';
import type { Message } from '../transport/request.js';

/** The part of undici's Client that a connection uses. */
export interface HttpClient {
  dispatch(
    request: Pick<Message, 'headers' | 'body'> & { method: Message['request']['method']; path: string },
    handler: {
      onConnect(): void;
      onError(error: Error): void;
      onHeaders(status: number, fields: Buffer[]): boolean;
      onData(chunk: Buffer): boolean;
      onComplete(): void;
    },
  ): void;
}

/** Sends nothing if a library that wraps node:http gives the request another socket. */
export function fallbackClientOn(socket: Socket, url: URL, maxHeaderSize: number): HttpClient {
  const options = { host: url.hostname, port: url.port, setHost: false, maxHeaderSize, createConnection: () => socket };
  return {
    dispatch({ method, path, headers, body }, handler) {
      if (!socket.writable) return handler.onError(new Error('the connection was closed'));
      const outgoing = request({ ...options, method, path, headers }).on('error', handler.onError);
      outgoing.maxHeadersCount = 0; // no limit besides the size
      outgoing.setHeader('host', url.host).setHeader('connection', 'keep-alive');
      outgoing.on('socket', (assigned) => {
        if (assigned === socket) return void outgoing.end(body);
        handler.onError(new Error('a library intercepts node:http, and WebAssembly is unavailable'));
        outgoing.destroy();
      });
      outgoing.on('response', (incoming) => {
        const fields = incoming.rawHeaders.map((field) => Buffer.from(field, 'latin1'));
        handler.onHeaders(incoming.statusCode!, fields);
        incoming.on('error', handler.onError).on('data', handler.onData).on('end', handler.onComplete);
      });
    },
  };
}
