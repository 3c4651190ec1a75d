// A session is a random id with one request at a time, and a birth is the cluster's time in microseconds. From these a
// node can tell whether it may have forgotten a request, and then rejects it instead of applying it twice.

const IDLE_MAX = 1024;
/** Births must rise, and nodes reject one that is a second ahead. */
const LEAD_MICROS_MAX = 100_000;

export interface Session {
  readonly id: string;
  /** Of its current or last request. */
  readonly birth: number;
}

export function newSession(birth: number): Session {
  return { id: crypto.getRandomValues(new Uint8Array(8)).toHex(), birth };
}

/** The idle sessions of a client, and its estimate of the cluster's time. */
export class SessionPool {
  readonly #idle: Session[] = [];
  #offsetMicros = 0;

  /** The most recently released session, so that a key needs few records, with the birth of a new request. */
  acquire(): Session {
    const now = Math.max(Date.now() * 1000 + this.#offsetMicros, 1);
    for (let last = this.#idle.pop(); last; last = this.#idle.pop()) {
      if (last.birth < now + LEAD_MICROS_MAX) return { id: last.id, birth: Math.max(now, last.birth + 1) };
    }
    return newSession(now);
  }

  /** Requires that every attempt of its request has a known outcome, because the next one replaces its record. */
  release(session: Session): void {
    if (this.#idle.length < IDLE_MAX) this.#idle.push(session);
  }

  /** Takes a response's Ouro-Time. The estimate moves only as far as it must, so slow responses do not disturb it. */
  observe(header: string | null, roundTripMs: number): void {
    if (!header || !Number.isSafeInteger(Number(header))) return;
    const least = Number(header) - Date.now() * 1000;
    this.#offsetMicros = Math.max(Math.min(this.#offsetMicros, least + Math.round(roundTripMs * 1000)), least);
  }
}
