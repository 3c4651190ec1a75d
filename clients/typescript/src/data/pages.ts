// The paging that scans, queries and the members of sets share.

import { required, type Reply } from '../transport/reply.js';
import { checkRange } from '../util/checks.js';
import { READ_OPTIONS, type ReadOptions } from './options.js';

export interface PageOptions extends ReadOptions {
  /** End after this many items. */
  limit?: number;
  /** Continue where an earlier call with the same arguments ended. */
  cursor?: string;
  /** The most items that one request fetches. */
  pageSize?: number;
}

export const PAGE_OPTIONS = [...READ_OPTIONS, 'limit', 'cursor', 'pageSize'];

export interface PageJson {
  more: boolean;
  cursor?: string;
  since?: string;
}

export interface Page<T> {
  readonly items: T[];
  /** Undefined on the last page. */
  readonly cursor?: string;
  readonly since?: string;
  readonly missed?: string;
}

type FetchPage<T> = (cursor: string | undefined, size: number) => Promise<Page<T>>;

export function pageOf<T>(reply: Reply, json: PageJson, items: T[]): Page<T> {
  const cursor = required(json.more) ? required(json.cursor) : undefined;
  return { items, cursor, since: json.since, missed: reply.headers.get('Ouro-Missed') ?? undefined };
}

/** Items that are fetched a page at a time, from any node. After an error or a `break`, iterating again continues. */
export class Pages<T> implements AsyncIterable<T> {
  readonly #fetchPage: FetchPage<T>;
  readonly #pageSize: number;
  #unfetched: number;
  #items: T[] = [];
  #beforeItems: string | undefined;
  #afterItems: string | undefined;
  #atLastPage = false;
  #since: string | undefined;
  #missed: string | undefined;
  /** Concurrent iterators share it, so that each item is returned once. */
  #fetching: Promise<void> | undefined;

  /** @internal */
  constructor(options: PageOptions, defaultPageSize: number, fetchPage: FetchPage<T>) {
    this.#fetchPage = fetchPage;
    this.#pageSize = checkRange('pageSize', options.pageSize ?? defaultPageSize, 1);
    this.#unfetched = checkRange('limit', options.limit ?? Infinity, 0);
    this.#afterItems = options.cursor || undefined;
  }

  /**
   * The same call with this cursor lists every item not yet returned. After iteration has ended at `limit` it repeats
   * none, and earlier it repeats those of the current page. Undefined once `more` is false.
   */
  get cursor(): string | undefined {
    return this.#items.length > 0 ? this.#beforeItems : this.#afterItems;
  }

  /** False once the last item is known to have been returned. */
  get more(): boolean {
    return !this.#atLastPage || this.#items.length > 0;
  }

  /** If defined, a page was read without these nodes, which may hold the only copies of some keys. */
  get missed(): string | undefined {
    return this.#missed;
  }

  /** For a snapshot scan of a watched bucket, once iteration has begun: a watch from here has the later changes. */
  get since(): string | undefined {
    return this.#since;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void> {
    for (;;) {
      while (this.#items.length > 0) yield this.#items.shift() as T;
      if (this.#atLastPage || this.#unfetched <= 0) return;
      await (this.#fetching ??= this.#fetch().finally(() => (this.#fetching = undefined)));
    }
  }

  /** All remaining items. If it fails, the items that it had collected are lost: start a new call. */
  async toArray(): Promise<T[]> {
    const items: T[] = [];
    for await (const item of this) items.push(item);
    return items;
  }

  /** The last page is only as large as the limit allows, so that its cursor continues exactly after the last item. */
  async #fetch(): Promise<void> {
    const page = await this.#fetchPage(this.#afterItems, Math.min(this.#pageSize, this.#unfetched));
    this.#items = page.items;
    this.#unfetched -= page.items.length;
    this.#beforeItems = this.#afterItems;
    this.#afterItems = page.cursor;
    this.#atLastPage = page.cursor === undefined;
    this.#since ??= page.since;
    this.#missed ??= page.missed;
  }
}
