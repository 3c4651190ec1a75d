import { EventEmitter } from 'node:events';
import type { Bucket } from '../bucket.js';
import { Op } from '../data/op.js';
import { deletePrefix, runAll } from './bulk.js';
import { ttlSecondsOf } from './ttl.js';

/** Keyv 5 assigns it first if the application sets its own only later. */
const DEFAULT_NAMESPACE = 'keyv';

/**
 * A store for one instance of Keyv 5 or 6. Its keys are "keyv/NAMESPACE/KEY". Of siblings, it returns the newest.
 *
 * It has no has(): Keyv then checks the expiry inside the value, which is exact, whereas Ouro's is in whole seconds.
 */
export class KeyvOuro extends EventEmitter {
  /** Keyv 5 offers iterator() only for a fixed list of dialects, and uses the name for nothing else. */
  readonly opts = { dialect: 'etcd' };
  #namespace: string | undefined;
  readonly #bucket: Bucket;

  constructor(bucket: Bucket) {
    super();
    this.#bucket = bucket;
  }

  get namespace(): string | undefined {
    return this.#namespace;
  }

  /**
   * Set by Keyv 5. Once a second Keyv has changed it, clear() cannot tell the two apart. That is only a warning,
   * because Keyv's test suite requires a store to allow it.
   */
  set namespace(name: string | undefined) {
    if (this.#namespace && this.#namespace !== DEFAULT_NAMESPACE && this.#namespace !== name) {
      process.emitWarning(`the namespace "${name}" replaces "${this.#namespace}": give each Keyv its own KeyvOuro`);
    }
    this.#namespace = name;
  }

  get #prefix(): string {
    return `keyv/${encodeURIComponent(this.namespace ?? '')}/`;
  }

  async get<V = string>(key: string): Promise<V | undefined> {
    const { values } = await this.#bucket.get(this.#prefix + key);
    return values[0]?.text() as V | undefined;
  }

  async getMany<V = string>(keys: string[]): Promise<(V | undefined)[]> {
    const gets = keys.map((key) => Op.get(this.#prefix + key));
    return (await runAll(this.#bucket, gets)).map(({ values }) => values[0]?.text() as V | undefined);
  }

  /** Without `ttlMs`, the bucket's TTL applies. */
  async set(key: string, value: string, ttlMs?: number): Promise<boolean> {
    const ttlSeconds = ttlMs ? ttlSecondsOf(ttlMs) : undefined;
    await this.#bucket.put(this.#prefix + key, value, { contentType: 'text/plain', ttlSeconds });
    return true;
  }

  async delete(key: string): Promise<boolean> {
    return (await this.#bucket.delete(this.#prefix + key)).existed;
  }

  clear(): Promise<void> {
    return deletePrefix(this.#bucket, this.#prefix);
  }

  async *iterator(): AsyncGenerator<[key: string, value: string], void> {
    const prefix = this.#prefix;
    for await (const { key, value } of this.#bucket.scan({ prefix, values: true })) {
      yield [key.slice(prefix.length), value.text()];
    }
  }
}
