import { hasCode, NotAppliedError, OuroError } from '../errors.js';
import { decodeJson, required } from '../transport/reply.js';
import { bucketPath } from '../transport/request.js';
import type { Data } from '../util/bytes.js';
import { checkOptions, checkRange } from '../util/checks.js';
import { anySignal, sleep } from '../util/signals.js';
import { CALL_OPTIONS, type CallOptions } from './options.js';
import type { Target } from './target.js';
import { keyOf, valueOf, type Keyed, type KeyJson, type Value, type ValueJson } from './value.js';

/** A shorter poll may end before the node has heard from the replicas. */
const POLL_MS_MIN = 100;
/** Bounds the time that it takes to notice a node that hangs. */
const POLL_MS_MAX = 10_000;
const RECONNECT_PAUSE_MS = 1000;

export interface WatchOptions<Marks extends boolean = false> extends CallOptions {
  prefix?: Data;
  /** "now" (the default), a cursor, "0" for all existing keys and then the changes, or in a strong bucket a time. */
  since?: string | Date;
  values?: boolean;
  /** Events carry what they replaced. The bucket needs the property `old_values`. */
  old?: boolean;
  /** Adds the events `listed`, which ends the first copy, and `resolved`: all changes up to its `time` are in. */
  marks?: Marks;
  /** The open watch waits through outages instead of failing. */
  reconnect?: boolean;
  /** Closes the watch. */
  signal?: AbortSignal;
}

export type Mark = 'listed' | 'resolved';

/** `M` is `Mark` in a watch with `marks`. */
export interface WatchEvent<T = unknown, M extends Mark = never> extends Keyed {
  /** `resync` has no key, and means that some changes are no longer known: scan the bucket. Later changes follow. */
  readonly kind: 'put' | 'delete' | 'resync' | M;
  readonly etag?: string;
  readonly context?: string;
  /** Of a put, if the watch asked for them. Several are siblings. */
  readonly values: readonly Value<T>[];
  /** In a set, the member that was added or removed. */
  readonly member?: string;
  readonly expires?: Date;
  /** Of the commit, rounded down to milliseconds. It and the following fields are only in a strong bucket's changes. */
  readonly time?: Date;
  /** The same in all events of one transaction. */
  readonly txn?: string;
  readonly cause?: 'write' | 'expiry' | 'lease' | 'restore' | 'table_deleted';
  /** If the watch asked for it, and the key existed. */
  readonly old?: Value<T>;
}

interface EventJson extends KeyJson, ValueJson {
  event: WatchEvent['kind'] | Mark;
  context?: string;
  member?: string;
  values?: ValueJson[];
  time?: string;
  txn?: string;
  cause?: WatchEvent['cause'];
  old?: ValueJson;
}

interface PollJson {
  events: EventJson[];
  cursor: string;
  resync?: boolean;
  ended?: string;
}

function eventOf<T>(json: EventJson): WatchEvent<T, Mark> {
  const { event: kind, etag, context, member, txn, cause } = json;
  const values = 'value' in json || 'value_base64' in json ? [json] : (json.values ?? []);
  const expires = json.expires ? new Date(json.expires) : undefined;
  const time = json.time ? new Date(json.time) : undefined;
  const commit = { time, txn, cause, old: json.old && valueOf<T>(json.old) };
  return { kind, ...keyOf(json), etag, context, member, values: values.map(valueOf<T>), expires, ...commit };
}

function isOutage(error: unknown): boolean {
  if (!(error instanceof OuroError)) return false;
  if (['unreachable', 'connection_lost', 'timeout'].includes(error.code)) return true;
  return [408, 421, 429].includes(error.status) || error.status >= 500;
}

/**
 * The changes of a bucket, by long poll. It polls only while a caller waits, and leaves a node that fails.
 * The errors `watch_ended` and `cursor_too_old` are final. After any other, or a `break`, iterating again resumes.
 */
export class Watch<T = unknown, M extends Mark = never> implements AsyncIterable<WatchEvent<T, M>>, Disposable {
  readonly #target: Target;
  readonly #options: WatchOptions<boolean>;
  readonly #closer = new AbortController();
  readonly #closeSignal: AbortSignal;
  #events: WatchEvent<T, M>[] = [];
  #beforeEvents: string;
  #afterEvents: string;
  #endReason: string | undefined;
  /** A first copy asks for marks, because it then needs no snapshot. */
  #copying: boolean;
  /** Concurrent callers share it, so that each event is returned once. */
  #polling: Promise<void> | undefined;

  private constructor(target: Target, options: WatchOptions<boolean>) {
    this.#target = target;
    this.#options = { ...options };
    this.#closeSignal = anySignal(this.#closer.signal, target.transport.closing, options.signal);
    const since = options.since ?? 'now';
    this.#beforeEvents = this.#afterEvents = since instanceof Date ? since.toISOString() : since;
    this.#copying = since === '0';
  }

  /** @internal */
  static async open<T, M extends Mark>(target: Target, options: WatchOptions<boolean>): Promise<Watch<T, M>> {
    checkOptions(options, [...CALL_OPTIONS, 'prefix', 'since', 'values', 'old', 'marks', 'reconnect']);
    const watch = new Watch<T, M>(target, options);
    await watch.#poll(1); // turns "now" into a cursor before the caller goes on
    return watch;
  }

  /** A watch from here delivers every event not yet returned. It may repeat some of the same response. */
  get cursor(): string {
    return this.#events.length > 0 ? this.#beforeEvents : this.#afterEvents;
  }

  get closed(): boolean {
    return this.#closeSignal.aborted;
  }

  /** The next event, or undefined if none comes within about `waitMs`. Fails with `watch_closed` once it is closed. */
  async next(waitMs = Infinity): Promise<WatchEvent<T, M> | undefined> {
    const end = performance.now() + checkRange('waitMs', waitMs, 0);
    for (let polled = false; ; polled = true) {
      if (this.closed) throw new NotAppliedError({ code: 'watch_closed', detail: 'the watch was closed' });
      if (this.#events.length > 0) return this.#events.shift();
      if (this.#endReason) throw new NotAppliedError({ code: 'watch_ended', detail: this.#endReason });
      if (polled && performance.now() >= end) return undefined;
      const holdMs = Math.ceil(Math.min(Math.max(end - performance.now(), POLL_MS_MIN), POLL_MS_MAX));
      try {
        await (this.#polling ??= this.#poll(holdMs).finally(() => (this.#polling = undefined)));
      } catch (error) {
        // The first poll was valid, so the bucket has changed since.
        if (hasCode(error, 'invalid_argument')) this.#endReason = error.message;
        else if (this.#options.reconnect && isOutage(error)) await this.#pause(end - performance.now());
        else if (!this.closed) throw error;
      }
    }
  }

  /** Ends without an error when the watch is closed. */
  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent<T, M>, void> {
    try {
      for (let event = await this.next(); event; event = await this.next()) yield event;
    } catch (error) {
      if (!hasCode(error, 'watch_closed')) throw error;
    }
  }

  /** Also ends a wait that is in progress. `cursor` remains valid. */
  close(): void {
    this.#closer.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #pause(leftMs: number): Promise<void> {
    return sleep(Math.min(leftMs, RECONNECT_PAUSE_MS), this.#closeSignal);
  }

  async #poll(holdMs: number): Promise<void> {
    const { prefix, values, old, marks, timeoutMs } = this.#options;
    const flag = (on?: boolean) => (on ? 1 : undefined);
    const flags = { values: flag(values), old: flag(old), marks: flag(marks || this.#copying) };
    const since = this.#afterEvents;
    const reply = await this.#target.transport.send({
      method: 'GET',
      path: bucketPath('watch', this.#target.bucket),
      query: { feed: 'longpoll', prefix, ...flags, since, timeout: holdMs },
      options: { timeoutMs, signal: this.#closeSignal },
      omitTimeout: true,
      longPoll: true,
      holdMs,
    });
    decodeJson(reply, (json: PollJson) => {
      const events = json.events.map(eventOf<T>);
      if (json.resync) events.push(eventOf({ event: 'resync' }));
      this.#afterEvents = required(json.cursor);
      this.#beforeEvents = since;
      if (events.some(({ kind }) => kind === 'listed')) this.#copying = false;
      const wanted = marks ? events : events.filter(({ kind }) => kind !== 'listed' && kind !== 'resolved');
      this.#events = wanted as WatchEvent<T, M>[];
      this.#endReason = json.ended;
    });
  }
}
