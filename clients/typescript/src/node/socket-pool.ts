import { buildConnector, Client, fetch, type RequestInit } from 'undici';
import type { Connection, ConnectionPool } from '../transport/platform.js';
import type { TlsFiles } from './tls-files.js';

const HEAD_BYTES_MAX = 256 << 10;
/** Unless the server announces its own limit. Nodes close an idle connection after 60 seconds. */
const IDLE_MS = 30_000;

/** An undici Client has one connection, which it opens when a request needs it. */
interface Slot {
  readonly client: Client;
  readonly closed: AbortController;
  connected: boolean;
  mayHaveSent: boolean;
  /** The socket's first error. undici replaces a TLS alert by the end of the stream that follows it. */
  error?: Error;
}

/** The connections to one address. Idle ones do not keep the process alive. */
export class SocketPool implements ConnectionPool {
  readonly #node: string;
  readonly #tls: TlsFiles;
  readonly #idleMax: number;
  readonly #idle: Slot[] = [];
  /** Connections of an earlier generation are not reused. */
  #generation = 0;

  constructor(node: string, tls: TlsFiles, idleMax: number) {
    this.#node = node;
    this.#tls = tls;
    this.#idleMax = idleMax;
  }

  get idleCount(): number {
    return this.#idle.length;
  }

  shrink(): void {
    this.#idle.splice(0, 1).forEach(destroy);
  }

  take(fresh: boolean): Connection {
    const generation = this.#generation;
    const slot = this.#takeIdle(fresh) ?? this.#open();
    return {
      fetch: (url, init) => send(slot, url, init as RequestInit),
      get mayHaveSent() {
        return slot.mayHaveSent;
      },
      release: (reusable) => {
        if (reusable && generation === this.#generation && this.#idle.length < this.#idleMax) this.#idle.push(slot);
        else destroy(slot);
      },
    };
  }

  close(): void {
    this.#generation++;
    this.#idle.splice(0).forEach(destroy);
  }

  #takeIdle(fresh: boolean): Slot | undefined {
    if (fresh) return undefined;
    for (let slot = this.#idle.pop(); slot; slot = this.#idle.pop()) {
      if (slot.connected) return slot;
      destroy(slot);
    }
    return undefined;
  }

  #open(): Slot {
    const closed = new AbortController();
    // The attempt's timer is the only one. The signal also ends a handshake that hangs, which undici would not.
    const socketOptions = { secureContext: this.#tls.current(), timeout: 0, signal: closed.signal };
    const connect = buildConnector(socketOptions);
    const client = new Client(this.#node, {
      connect: (destination, callback) =>
        connect(destination, (...result) => {
          const [, socket] = result;
          slot.error = undefined;
          socket?.on('error', (error) => (slot.error ??= error));
          callback(...result);
        }),
      maxHeaderSize: HEAD_BYTES_MAX,
      keepAliveTimeout: IDLE_MS,
    });
    const slot: Slot = { client, closed, connected: false, mayHaveSent: false };
    client.on('connect', () => (slot.connected = slot.mayHaveSent = true));
    client.on('disconnect', () => (slot.connected = false));
    return slot;
  }
}

async function send(slot: Slot, url: string, init: RequestInit): Promise<Response> {
  try {
    return (await fetch(url, { ...init, dispatcher: slot.client })) as unknown as Response;
  } catch (error) {
    throw slot.error ?? error;
  }
}

function destroy({ client, closed }: Slot): void {
  void client.destroy();
  closed.abort();
}
