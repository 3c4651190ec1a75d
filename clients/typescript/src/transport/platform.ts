// What differs between Node.js and browsers: control over connections, and access to files.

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

/** The use of a connection for one request. */
export interface Connection {
  fetch(url: string, init: RequestInit): Promise<Response>;
  /** False only if it is certain that the request has not been sent. */
  readonly mayHaveSent: boolean;
  release(reusable: boolean): void;
}

/** The connections to one address. */
export interface ConnectionPool {
  readonly idleCount: number;
  /** Closes the connection that has been idle for longest. */
  shrink(): void;
  /** A new connection if `fresh`, or if none is idle. */
  take(fresh: boolean): Connection;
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

/** The standard fetch, which manages its connections and does not reveal why a request failed. */
export function webPlatform({ tokenFile, caFile, certFile, keyFile }: FileOptions): Platform {
  if (tokenFile || caFile || certFile || keyFile) {
    throw new TypeError('tokenFile, caFile, certFile and keyFile need Node.js');
  }
  const connection: Connection = { fetch: (url, init) => fetch(url, init), mayHaveSent: true, release() {} };
  return {
    // Browsers queue further requests to a host, and that wait would count as a timeout of the node.
    defaultMaxConnections: 6,
    // A page can rarely reach the members, and a browser may ask its user about each probe of a private address.
    defaultRouting: false,
    createPool: () => ({ idleCount: 0, shrink() {}, take: () => connection, close() {} }),
  };
}
