import type { ConnectionPool } from '../transport/platform.js';
import { SocketConnection } from './socket-connection.js';
import type { TlsFiles } from './tls-files.js';

/** The connections to one address. Idle ones do not keep the process alive. */
export class SocketPool implements ConnectionPool {
  readonly hasSockets = true;
  readonly #url: URL;
  readonly #tls: TlsFiles;
  readonly #idleMax: number;
  readonly #idle: SocketConnection[] = [];
  /** Connections of an earlier generation are not reused. */
  #generation = 0;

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
    return new SocketConnection(this.#url, this.#tls.current(), this.#generation);
  }

  release(connection: SocketConnection, reusable: boolean): void {
    const isWanted = connection.generation === this.#generation && this.#idle.length < this.#idleMax;
    if (reusable && isWanted && connection.isOpen) this.#idle.push(connection);
    else connection.abort();
  }

  close(): void {
    this.#generation++;
    for (const connection of this.#idle.splice(0)) connection.abort();
  }
}
