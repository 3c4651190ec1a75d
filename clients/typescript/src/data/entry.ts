import { NotAppliedError } from '../errors.js';
import type { JsonOptions } from '../util/json.js';
import type { Value } from './value.js';

/** The state of a key. `value`, `etag`, `text()` and `json()` throw the error `siblings` if it has several. */
export class Entry<T = unknown> {
  constructor(
    /** Newest first. Empty if the key does not exist. */
    readonly values: readonly Value<T>[] = [],
    /** For the next write. Strong and typed buckets have none. */
    readonly context?: string,
  ) {}

  /** The only value, or undefined if the key does not exist. */
  get value(): Value<T> | undefined {
    if (this.values.length <= 1) return this.values[0];
    const detail = `the key has ${this.values.length} concurrent values: merge the entry's values`;
    throw new NotAppliedError({ code: 'siblings', detail });
  }

  get etag(): string | undefined {
    return this.value?.etag;
  }

  text(): string | undefined {
    return this.value?.text();
  }

  json(options?: JsonOptions): T | undefined {
    return this.value?.json(options);
  }
}
