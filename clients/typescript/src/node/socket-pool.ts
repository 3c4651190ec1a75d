import { lookup } from 'node:dns';
import type { LookupFunction } from 'node:net';
import type { ConnectionPool } from '../transport/platform.js';
import { SocketConnection } from './socket-connection.js';
import type { TlsFiles } from './tls-files.js';

const FAILED_ADDRESSES_MAX = 64;

/** The connections to one node, whose name may have several addresses. Idle ones do not keep the process alive. */
export class SocketPool implements ConnectionPool {
  readonly hasSockets = true;
  readonly #url: URL;
  readonly #tls: TlsFiles;
  readonly #idleMax: number;
  readonly #idle: SocketConnection[] = [];
  /** Connections of an earlier generation are not reused. */
  #generation = 0;
  /** The addresses to try last, the latest failure at the end. */
  #failed: string[] = [];

  constructor(node: string, tls: TlsFiles, idleMax: number) {
    this.#url = new URL(node);
    this.#tls = tls;
    this.#idleMax = idleMax;
  }

  get idleCount(): number {
    return this.#idle.length;
  }

  shrink(): void {
    this.#idle.shift()?.abort();
  }

  take(fresh: boolean): SocketConnection {
    while (!fresh && this.#idle.length) {
      const connection = this.#idle.pop()!;
      if (connection.isOpen) return connection;
      connection.abort();
    }
    return new SocketConnection(this.#url, this.#tls.current(), this.#generation, this.#lookUp);
  }

  release(connection: SocketConnection, reusable: boolean): void {
    const { address } = connection;
    if (!reusable && address) {
      this.#failed = [...this.#failed.filter((each) => each !== address), address].slice(-FAILED_ADDRESSES_MAX);
    }
    const isWanted = connection.generation === this.#generation && this.#idle.length < this.#idleMax;
    if (reusable && isWanted && connection.isOpen) this.#idle.push(connection);
    else connection.abort();
  }

  close(): void {
    this.#generation++;
    for (const connection of this.#idle.splice(0)) connection.abort();
  }

  readonly #lookUp: LookupFunction = (host, options, done) => {
    lookup(host, { ...options, all: true }, (error, found) => {
      if (error) return done(error, []);
      const sorted = found.sort((a, b) => this.#failed.indexOf(a.address) - this.#failed.indexOf(b.address));
      if (options.all) done(null, sorted);
      else done(null, sorted[0]!.address, sorted[0]!.family);
    });
  };
}
