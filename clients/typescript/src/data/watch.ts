import { hasCode, NotAppliedError } from '../errors.js';
import { decodeJson, required } from '../transport/reply.js';
import { bucketPath } from '../transport/request.js';
import type { Data } from '../util/bytes.js';
import { checkOptions, checkRange } from '../util/checks.js';
import { withLinkedAbort } from '../util/signals.js';
import { CALL_OPTIONS, type CallOptions } from './options.js';
import type { Target } from './target.js';
import { keyOf, valueOf, type Keyed, type KeyJson, type Value, type ValueJson } from './value.js';

/** A shorter poll may end before the node has heard from the replicas. */
const POLL_MS_MIN = 100;
/** Bounds the time that it takes to notice a node that hangs. */
const POLL_MS_MAX = 10_000;

export interface WatchOptions extends CallOptions {
  prefix?: Data;
  /** "now" (the default), a cursor, or "0" for all existing keys and then the changes. */
  since?: string;
  values?: boolean;
  /** Closes the watch. */
  signal?: AbortSignal;
}

export interface WatchEvent<T = unknown> extends Keyed {
  /** `resync` has no key, and means that some changes are no longer known: scan the bucket. Later changes follow. */
  readonly kind: 'put' | 'delete' | 'resync';
  readonly etag?: string;
  readonly context?: string;
  /** Of a put, if the watch asked for them. Several are siblings. */
  readonly values: readonly Value<T>[];
  /** In a set, the member that was added or removed. */
  readonly member?: string;
}

interface EventJson extends KeyJson, ValueJson {
  event: WatchEvent['kind'];
  context?: string;
  member?: string;
  values?: ValueJson[];
}

interface PollJson {
  events: EventJson[];
  cursor: string;
  resync?: boolean;
  ended?: string;
}

function eventOf<T>(json: EventJson): WatchEvent<T> {
  const { event: kind, etag, context, member } = json;
  const values = 'value' in json || 'value_base64' in json ? [json] : (json.values ?? []);
  return { kind, ...keyOf(json), etag, context, member, values: values.map(valueOf<T>) };
}

/**
 * The changes of a bucket, by long poll. It polls only while a caller waits, and leaves a node that fails.
 * The errors `watch_ended` and `cursor_too_old` are final. After any other, or a `break`, iterating again resumes.
 */
export class Watch<T = unknown> implements AsyncIterable<WatchEvent<T>>, Disposable {
  readonly #target: Target;
  readonly #options: WatchOptions;
  readonly #closer = new AbortController();
  readonly #closeSignals: (AbortSignal | undefined)[];
  #events: WatchEvent<T>[] = [];
  #beforeEvents: string;
  #afterEvents: string;
  #endReason: string | undefined;
  /** Concurrent callers share it, so that each event is returned once. */
  #polling: Promise<void> | undefined;

  private constructor(target: Target, options: WatchOptions) {
    this.#target = target;
    this.#options = { ...options };
    this.#closeSignals = [this.#closer.signal, target.transport.closing, options.signal];
    this.#beforeEvents = this.#afterEvents = options.since ?? 'now';
  }

  /** @internal */
  static async open<T>(target: Target, options: WatchOptions): Promise<Watch<T>> {
    checkOptions(options, [...CALL_OPTIONS, 'prefix', 'since', 'values']);
    const watch = new Watch<T>(target, options);
    await watch.#poll(1); // turns "now" into a cursor before the caller goes on
    return watch;
  }

  /** A watch from here delivers every event not yet returned. It may repeat some of the same response. */
  get cursor(): string {
    return this.#events.length > 0 ? this.#beforeEvents : this.#afterEvents;
  }

  get closed(): boolean {
    return this.#closeSignals.some((signal) => signal?.aborted);
  }

  /** The next event, or undefined if none comes within about `waitMs`. Fails with `watch_closed` once it is closed. */
  async next(waitMs = Infinity): Promise<WatchEvent<T> | undefined> {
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
        else if (!this.closed) throw error;
      }
    }
  }

  /** Ends without an error when the watch is closed. */
  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent<T>, void> {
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

  async #poll(holdMs: number): Promise<void> {
    const { prefix, values, timeoutMs } = this.#options;
    const since = this.#afterEvents;
    const reply = await withLinkedAbort(this.#closeSignals, ({ signal }) =>
      this.#target.transport.send({
        method: 'GET',
        path: bucketPath('watch', this.#target.bucket),
        query: { feed: 'longpoll', prefix, values: values ? 1 : undefined, since, timeout: holdMs },
        options: { timeoutMs, signal },
        omitTimeout: true,
        longPoll: true,
        holdMs,
      }),
    );
    decodeJson(reply, (json: PollJson) => {
      const events = json.events.map(eventOf<T>);
      if (json.resync) events.push(eventOf({ event: 'resync' }));
      this.#afterEvents = required(json.cursor);
      this.#beforeEvents = since;
      this.#events = events;
      this.#endReason = json.ended;
    });
  }
}
