import { required } from '../transport/reply.js';
import { Entry } from './entry.js';
import { itemOf, type Item, type ItemJson } from './scan.js';
import { valueOf, type ValueJson } from './value.js';

export interface ResultJson extends ValueJson {
  status: number;
  code?: string;
  context?: string;
  values?: ValueJson[];
  count?: number;
  items?: ItemJson[];
  may_return?: string;
}

/** The result of an operation in a batch or a transaction. Its values are those of a get, or the sum of an add. */
export class Result<T = unknown> extends Entry<T> {
  /** The HTTP status that the single request would have had. */
  readonly status: number;
  /** The number of keys in a range that was read or deleted. */
  readonly count: number;
  /** The keys of a range that was read, in order. */
  readonly items: readonly Item<T>[];
  /** Of a delete, or a write that removes fields or members, as in Deleted. */
  readonly mayReturn: boolean;
  readonly #etag: string | undefined;

  /** @internal */
  constructor(json: ResultJson) {
    const isValue = json.status === 200 && json.count === undefined;
    super((json.values ?? (isValue ? [json] : [])).map(valueOf<T>), json.context);
    this.status = required(json.status);
    this.count = json.count ?? 0;
    this.items = json.items?.map(itemOf<T>) ?? [];
    this.mayReturn = json.may_return === 'true';
    this.#etag = json.etag;
  }

  /** Of the value that was read or written, or of the range. */
  override get etag(): string | undefined {
    return this.#etag;
  }
}
