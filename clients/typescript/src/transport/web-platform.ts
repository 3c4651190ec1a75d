// The standard fetch, which manages its connections and does not reveal why a request failed.

import type { Connection, ConnectionPool, FileOptions, OnData, Platform, ResponseHead } from './platform.js';
import type { Message } from './request.js';

class FetchConnection implements Connection {
  readonly mayHaveSent = true;
  readonly #controller = new AbortController();

  constructor(readonly node: string) {}

  async send({ request, target, headers, body }: Message, onData: OnData): Promise<ResponseHead> {
    const response = await fetch(this.node + target, {
      method: request.method,
      headers,
      body: body as BodyInit | undefined,
      signal: this.#controller.signal,
      redirect: 'manual',
      cache: 'no-store',
    });
    const reader = response.body?.getReader();
    for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) onData(part.value);
    return response;
  }

  abort(): void {
    this.#controller.abort();
  }
}

function createPool(node: string): ConnectionPool {
  const take = () => new FetchConnection(node);
  return { hasSockets: false, idleCount: 0, shrink() {}, take, release() {}, close() {} };
}

export function webPlatform({ tokenFile, caFile, certFile, keyFile }: FileOptions): Platform {
  if (tokenFile || caFile || certFile || keyFile) {
    throw new TypeError('tokenFile, caFile, certFile and keyFile need Node.js');
  }
  return {
    // Browsers queue further requests to a host, and that wait would count as a timeout of the node.
    defaultMaxConnections: 6,
    // A page can rarely reach the members, and a browser may ask its user about each probe of a private address.
    defaultRouting: false,
    createPool,
  };
}
