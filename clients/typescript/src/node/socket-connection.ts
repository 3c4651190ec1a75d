import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { createGunzip, type Gunzip } from 'node:zlib';
import { BODY_BYTES_MAX } from '../transport/exchange.js';
import type { Connection, OnData, ResponseHead, ResponseHeaders } from '../transport/platform.js';
import type { Message } from '../transport/request.js';
import { fallbackClientOn, type HttpClient } from './fallback-client.js';
import { acceptContinue, UndiciClient } from './undici.js';

const HEAD_BYTES_MAX = 256 << 10;
/** What a node announces; many proxies close after 60 seconds. */
const IDLE_SECONDS_MAX = 55;
/** Some servers close at exactly the announced time. */
const IDLE_MARGIN_MS = 500;
const COMMON_HEADERS = { 'accept-encoding': 'gzip', 'user-agent': 'ouro-client' };

class IncomingHeaders implements ResponseHeaders {
  readonly #values = new Map<string, string>();

  /** Names and values alternate. Of a repeated header, the first counts, but warnings are joined as by fetch(). */
  constructor(fields: readonly Buffer[]) {
    for (let i = 0; i < fields.length; i += 2) {
      const name = fields[i]!.toString('latin1').toLowerCase();
      const value = fields[i + 1]!.toString('latin1');
      const earlier = this.#values.get(name);
      if (earlier === undefined) this.#values.set(name, value);
      else if (name === 'ouro-warning') this.#values.set(name, `${earlier}, ${value}`);
    }
  }

  get(name: string): string | null {
    return this.#values.get(name.toLowerCase()) ?? null;
  }

  keys(): Iterable<string> {
    return this.#values.keys();
  }
}

/** How long the connection may be idle after a response. Later, a NAT may have dropped it silently. */
function idleLimitMs(headers: ResponseHeaders): number {
  const announced = /timeout=(\d+)/.exec(headers.get('keep-alive') ?? '')?.[1];
  return 1000 * Math.min(Number(announced ?? Infinity), IDLE_SECONDS_MAX) - IDLE_MARGIN_MS;
}

const closedError = () => new Error('the connection was closed');

/** Speaks HTTP on this socket only. Another one would escape the pool's limits and TLS settings. */
function httpClientOn(socket: Socket, connected: Promise<void>, url: URL): HttpClient {
  if (!UndiciClient) return fallbackClientOn(socket, url, HEAD_BYTES_MAX);
  return new UndiciClient(url.origin, {
    connect: (_, done) =>
      void connected.then(() => (socket.destroyed ? done(closedError(), null) : done(null, socket))),
    maxHeaderSize: HEAD_BYTES_MAX,
    maxResponseSize: BODY_BYTES_MAX,
    // The attempt's timer and idleLimitMs() set the limits.
    headersTimeout: 0,
    bodyTimeout: 0,
    keepAliveTimeout: 1000 * IDLE_SECONDS_MAX,
    keepAliveTimeoutThreshold: 0,
  }).on('connect', () => acceptContinue(socket));
}

/**
 * One socket, for one request at a time. It avoids node:http, whose requests mocking libraries and proxy agents move
 * to sockets of their own.
 */
export class SocketConnection implements Connection {
  mayHaveSent = false;
  /** The numeric address that was dialed last. */
  address: string | undefined;
  readonly #socket: Socket;
  readonly #http: HttpClient;
  /** Rejects the request until its response has been received. */
  #fail: ((error: Error) => void) | undefined;
  #gunzip: Gunzip | undefined;
  /** Wall time, because the monotonic clock stops while the machine is suspended. */
  #idleSince = 0;
  #idleLimitMs = 0;

  constructor(
    url: URL,
    secureContext: SecureContext | undefined,
    /** Of its pool. */
    readonly generation: number,
    lookup?: LookupFunction,
  ) {
    const usesTls = url.protocol === 'https:';
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const port = Number(url.port) || (usesTls ? 443 : 80);
    this.#socket = usesTls
      ? connectTls({ host, port, lookup, servername: isIP(host) ? undefined : host, secureContext })
      : connect({ host, port, lookup });
    this.#socket.on('connectionAttempt', (address) => (this.address = address));
    const connected = new Promise<void>((resolve) => {
      this.#socket.once(usesTls ? 'secureConnect' : 'connect', () => {
        this.mayHaveSent = true;
        resolve();
      });
    });
    this.#http = httpClientOn(this.#socket, connected, url);
    // The attempt's timer keeps the process alive.
    this.#socket.setNoDelay().unref();
    // undici sees no failure before it has the socket, and replaces a TLS alert by the end of the stream.
    this.#socket.on('close', () => this.#fail?.(closedError()));
    this.#socket.on('error', (error) => {
      this.#fail?.(error);
      this.#socket.destroy();
    });
  }

  /** After a response: it can take another request. */
  get isOpen(): boolean {
    return this.#socket.readyState === 'open' && Math.abs(Date.now() - this.#idleSince) < this.#idleLimitMs;
  }

  send({ request: { method }, target, headers, body }: Message, onData: OnData): Promise<ResponseHead> {
    this.#idleLimitMs = 0;
    return new Promise((resolve, reject) => {
      let head: ResponseHead;
      const finish = () => {
        this.#idleSince = Date.now();
        // A rejection can arrive while the body is still being sent.
        if (this.#socket.writableLength === 0) this.#idleLimitMs = idleLimitMs(head.headers);
        resolve(head);
      };
      this.#fail = reject;
      const request = { method, path: target, headers: { ...headers, ...COMMON_HEADERS }, body };
      this.#http.dispatch(request, {
        onRequestStart: () => {}, // undici requires it
        onResponseError: (_, error) => reject(error),
        onResponseStart: ({ rawHeaders }, status) => {
          if (status < 200) return;
          head = { status, headers: new IncomingHeaders(rawHeaders as Buffer[]) }; // HTTP/1 has no other form
          this.#gunzip = head.headers.get('content-encoding') === 'gzip' ? createGunzip() : undefined;
          this.#gunzip?.on('error', reject).on('data', onData).on('end', finish);
        },
        // It never pauses, because undici would then take a closed socket for a truncated response.
        onResponseData: (_, chunk) => {
          if (this.#gunzip) this.#gunzip.write(chunk);
          else onData(chunk);
        },
        onResponseEnd: () => {
          this.#fail = undefined;
          if (this.#gunzip) this.#gunzip.end();
          else finish();
        },
      });
    });
  }

  abort(): void {
    this.#socket.destroy();
    this.#gunzip?.destroy();
  }
}
