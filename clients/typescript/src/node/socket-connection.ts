import { request, type IncomingHttpHeaders } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { createGunzip } from 'node:zlib';
import type { Connection, OnData, ResponseHead, ResponseHeaders } from '../transport/platform.js';
import type { Message } from '../transport/request.js';

const HEAD_BYTES_MAX = 256 << 10;
/** What a node announces; many proxies close after 60 seconds. */
const IDLE_SECONDS_MAX = 55;
/** Some servers close at exactly the announced time. */
const IDLE_MARGIN_MS = 500;

class IncomingHeaders implements ResponseHeaders {
  readonly #headers: IncomingHttpHeaders;

  constructor(headers: IncomingHttpHeaders) {
    this.#headers = headers;
  }

  get(name: string): string | null {
    return this.#headers[name.toLowerCase()]?.toString() ?? null;
  }

  keys(): string[] {
    return Object.keys(this.#headers);
  }
}

/** How long the connection may be idle after a response. Later, a NAT may have dropped it silently. */
function idleLimitMs(headers: ResponseHeaders): number {
  const announced = /timeout=(\d+)/.exec(headers.get('keep-alive') ?? '')?.[1];
  return 1000 * Math.min(Number(announced ?? Infinity), IDLE_SECONDS_MAX) - IDLE_MARGIN_MS;
}

/** One socket, for one request at a time. It uses no Agent, which would replace a closed socket unnoticed. */
export class SocketConnection implements Connection {
  mayHaveSent = false;
  readonly #host: string;
  readonly #socket: Socket;
  /** Wall time, because the monotonic clock stops while the machine is suspended. */
  #idleSince = 0;
  #idleLimitMs = 0;

  constructor(
    url: URL,
    secureContext: SecureContext | undefined,
    /** Of its pool. */
    readonly generation: number,
  ) {
    const usesTls = url.protocol === 'https:';
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const port = Number(url.port) || (usesTls ? 443 : 80);
    const onConnected = () => (this.mayHaveSent = true);
    this.#host = url.host;
    this.#socket = usesTls
      ? connectTls({ host, port, servername: isIP(host) ? undefined : host, secureContext }, onConnected)
      : connect({ host, port }, onConnected);
    // The attempt's timer keeps the process alive. A request gets the error too; without one, it only ends the socket.
    this.#socket.setNoDelay().unref();
    this.#socket.on('error', () => this.abort());
  }

  get isOpen(): boolean {
    return this.#socket.readyState === 'open' && Math.abs(Date.now() - this.#idleSince) < this.#idleLimitMs;
  }

  send({ request: { method }, target, headers, body }: Message, onData: OnData): Promise<ResponseHead> {
    this.#idleLimitMs = 0;
    return new Promise((resolve, reject) => {
      const outgoing = request({
        method,
        path: target,
        headers,
        setHost: false,
        maxHeaderSize: HEAD_BYTES_MAX,
        createConnection: () => this.#socket,
      });
      outgoing.maxHeadersCount = 0; // no limit besides the size
      outgoing.setHeader('host', this.#host).setHeader('connection', 'keep-alive');
      outgoing.setHeader('accept-encoding', 'gzip').setHeader('user-agent', 'ouro-client');
      outgoing.on('error', reject).on('response', (incoming) => {
        const head = { status: incoming.statusCode!, headers: new IncomingHeaders(incoming.headers) };
        const isCompressed = incoming.headers['content-encoding'] === 'gzip';
        const content = isCompressed ? incoming.on('error', reject).pipe(createGunzip()) : incoming;
        content.on('error', reject).on('data', onData);
        content.on('end', () => {
          this.#idleSince = Date.now();
          // A rejection can arrive while the body is still being sent.
          if (outgoing.writableFinished) this.#idleLimitMs = idleLimitMs(head.headers);
          resolve(head);
        });
      });
      outgoing.end(body);
    });
  }

  abort(): void {
    this.#socket.destroy();
  }
}
