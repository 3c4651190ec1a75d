// What differs between Node.js and browsers: control over connections, and access to files.

import type { Message } from './request.js';
import type { TokenSource } from './token.js';

/** `console` fits. Messages never contain keys, values or tokens. */
export interface Logger {
  debug?(message: string): void;
  warn(message: string): void;
}

export interface FileOptions {
  /** Node.js only: a file with the bearer token, which is read again for each request. */
  tokenFile?: string;
  /** Node.js only: the CAs to trust instead of the default ones. TLS files are read for each new connection. */
  caFile?: string;
  /** Node.js only: a client certificate. */
  certFile?: string;
  /** Node.js only: the certificate's private key, unless `certFile` contains it. */
  keyFile?: string;
}

/** The part of the standard Headers that the library needs. */
export interface ResponseHeaders {
  get(name: string): string | null;
  /** In lower case. */
  keys(): Iterable<string>;
}

export interface ResponseHead {
  readonly status: number;
  readonly headers: ResponseHeaders;
}

export type OnData = (chunk: Uint8Array) => void;

/** Takes one request at a time. */
export interface Connection {
  /** Passes the decompressed body to `onData`, and resolves at its end. It follows no redirect. */
  send(message: Message, onData: OnData): Promise<ResponseHead>;
  /** Ends the request and the connection. */
  abort(): void;
  /** False only if it is certain that the request has not been sent. */
  readonly mayHaveSent: boolean;
}

/** The connections to one address. */
export interface ConnectionPool {
  /** False for fetch, where CORS rules may forbid a header. */
  readonly hasSockets: boolean;
  readonly idleCount: number;
  /** Closes the connection that has been idle for longest. */
  shrink(): void;
  /** A new connection if `fresh`, or if none is idle. */
  take(fresh: boolean): Connection;
  release(connection: Connection, reusable: boolean): void;
  /** Closes the idle connections now, and those in use when they are released. The pool remains usable. */
  close(): void;
}

export interface Platform {
  readonly defaultMaxConnections: number;
  readonly defaultRouting: boolean;
  /** Present if the options name a token file. */
  readonly tokenFile?: TokenSource;
  createPool(node: string, idleMax: number): ConnectionPool;
}
