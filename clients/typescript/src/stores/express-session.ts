import session, { type SessionData } from 'express-session';
import type { Bucket } from '../bucket.js';
import { Op } from '../data/op.js';
import { Compare } from '../strong/compare.js';
import { checkInteger, checkOptions, checkRange } from '../util/checks.js';
import { deletePrefix } from './bulk.js';
import { StrongBucketCheck } from './strong-bucket-check.js';
import { ttlSecondsOf } from './ttl.js';

export interface OuroStoreOptions {
  /** Precedes the session's id in its key. Default: "session/". */
  prefix?: string;
  /** The lifetime of an idle session whose cookie has no expiry. Default: one day. */
  ttlSeconds?: number;
}

/** Both parts are JSON text, so that a patch replaces the whole cookie and does not reorder the data's fields. */
interface StoredSession {
  cookie: string;
  data: string;
}

type Callback<T = void> = (error: unknown, result?: T) => void;
type CreateSession = session.Store['createSession'];
type Generate = (request: { session?: unknown }) => void;

function decode({ cookie, data }: StoredSession): SessionData {
  return { cookie: JSON.parse(cookie), ...JSON.parse(data) };
}

/**
 * A store for express-session. It needs a strong bucket, because its writes are conditional: a request that is still
 * running does not bring back a destroyed session, and one that only read a session does not overwrite its data.
 * With another kind of bucket, requests fail before they reach the application.
 */
export class OuroStore extends session.Store {
  readonly #bucket: Bucket<StoredSession>;
  readonly #prefix: string;
  readonly #ttlSeconds: number;
  /** The sessions of requests that were loaded from the store or saved to it, and their ids. */
  readonly #stored = new WeakMap<SessionData, string>();
  readonly #check: StrongBucketCheck;
  #generate: Generate | undefined;

  constructor(bucket: Bucket, options: OuroStoreOptions = {}) {
    super();
    checkOptions(options, ['prefix', 'ttlSeconds']);
    this.#bucket = bucket as Bucket<StoredSession>;
    this.#prefix = options.prefix ?? 'session/';
    this.#ttlSeconds = checkInteger('ttlSeconds', checkRange('ttlSeconds', options.ttlSeconds ?? 86_400, 1));
    this.#check = new StrongBucketCheck(bucket.target);
    void this.#check.refresh();
  }

  /**
   * @internal The middleware assigns this function. It is all that it calls for a new visitor before the application
   * responds, so an error of set() would come after a successful login.
   */
  get generate(): Generate {
    const generate = this.#generate;
    return (request) => {
      void this.#check.refresh();
      const { error } = this.#check;
      if (error && !request.session) throw error; // with a session, the caller is regenerate(), which cannot catch
      generate?.call(this, request);
    };
  }

  /** @internal */
  set generate(generate: Generate) {
    this.#generate = generate;
  }

  override createSession(...parameters: Parameters<CreateSession>): ReturnType<CreateSession> {
    const loaded = super.createSession(...parameters);
    this.#stored.set(loaded, loaded.id);
    return loaded;
  }

  override get(id: string, callback: Callback<SessionData | null>): void {
    this.#run(callback, async () => {
      const stored = await this.#bucket.getJson(this.#prefix + id);
      return stored ? decode(stored) : null;
    });
  }

  override set(id: string, state: SessionData, callback?: Callback): void {
    this.#run(callback, async () => {
      const { cookie, ...data } = state;
      await this.#write(id, cookie, JSON.stringify(data), this.#stored.get(state) === id);
      if ('req' in state) this.#stored.set(state, id);
    });
  }

  override touch(id: string, { cookie }: SessionData, callback?: Callback): void {
    this.#run(callback, () => this.#write(id, cookie, undefined, true));
  }

  override destroy(id: string, callback?: Callback): void {
    this.#run(callback, async () => {
      await this.#bucket.delete(this.#prefix + id);
    });
  }

  override all(callback: Callback<Record<string, SessionData>>): void {
    this.#run(callback, async () => {
      const items = await this.#bucket.scan({ prefix: this.#prefix, values: true }).toArray();
      return Object.fromEntries(items.map(({ key, value }) => [key.slice(this.#prefix.length), decode(value.json())]));
    });
  }

  override length(callback: Callback<number>): void {
    this.#run(callback, () => this.#bucket.count(null, {}, { prefix: this.#prefix }));
  }

  override clear(callback?: Callback): void {
    this.#run(callback, () => deletePrefix(this.#bucket, this.#prefix));
  }

  /** Stores the cookie, and the data if there is any, until the cookie expires. */
  async #write(id: string, cookie: session.Cookie, data: string | undefined, mustExist: boolean): Promise<void> {
    const key = this.#prefix + id;
    const lifetimeMs = cookie.expires ? new Date(cookie.expires).getTime() - Date.now() : this.#ttlSeconds * 1000;
    const ttlSeconds = ttlSecondsOf(lifetimeMs);
    const patch: Partial<StoredSession> = { cookie: JSON.stringify(cookie), data };
    await this.#bucket.transact({
      compare: mustExist ? [Compare.exists(key)] : [],
      then: [lifetimeMs <= 0 ? Op.delete(key) : Op.patch(key, patch, { ttlSeconds, renew: true })],
    });
  }

  /** Without a callback, a failure becomes a process warning. */
  #run<T>(callback: Callback<T> | undefined, task: () => Promise<T>): void {
    new Promise<T>((resolve) => resolve(task())).then(
      (result) => callback?.(null, result),
      (error: Error) => (callback ? callback(error) : process.emitWarning(error)),
    );
  }
}
