// Which nodes have a key, as /v1/ring/routes/BUCKET reports it, and the cache of these tables.

import { toBytes, type Data } from '../util/bytes.js';
import { xxh3 } from '../util/xxh3.js';
import { required } from './reply.js';

const BUCKETS_MAX = 256;
const RANGES_MAX = 1 << 17;
const LIFETIME_MS = 60_000;
const FETCH_INTERVAL_MS = 5000;
/** A longer key is rejected, and would be slow to hash. */
const KEY_BYTES_MAX = 4096;

interface RoutingTableJson {
  epoch: number;
  seed: string;
  placement: string;
  reads: string;
  nodes: string[];
  ranges: number[][];
}

export interface RoutingTable {
  readonly epoch: number;
  readonly seed: bigint;
  readonly placement: Uint8Array;
  /** Every replica serves reads equally well. */
  readonly readsAny: boolean;
  /** Equal token ranges. Each has the names of its replicas, the best for writes first. */
  readonly ranges: readonly string[][];
}

export function routingTableOf(json: RoutingTableJson): RoutingTable {
  return {
    epoch: json.epoch,
    seed: BigInt(`0x${json.seed}`),
    placement: toBytes(json.placement),
    readsAny: json.reads === 'any',
    ranges: json.ranges.map((replicas) => replicas.map((index) => required(json.nodes[index]))),
  };
}

/** Leases and locks have no key, and are in the first range. */
export function replicasOf({ seed, placement, ranges }: RoutingTable, key: Data = ''): readonly string[] {
  const bytes = toBytes(key).subarray(0, KEY_BYTES_MAX);
  const end = placement.length ? bytes.findIndex((_, at) => placement.every((byte, i) => bytes[at + i] === byte)) : -1;
  const token = bytes.length ? xxh3(end < 0 ? bytes : bytes.subarray(0, end), seed) : 0n;
  return ranges[Number((token * BigInt(ranges.length)) >> 64n)] ?? [];
}

/** The tables of recently used buckets, up to BUCKETS_MAX tables or RANGES_MAX ranges. */
export class RoutingTables {
  readonly #buckets = new Map<string, { claimed: number; table?: RoutingTable }>();
  #ranges = 0;
  #allowed = false;

  find(bucket: string): RoutingTable | undefined {
    return this.#buckets.get(bucket)?.table;
  }

  /** Whether the caller should fetch the table now: it is missing, a minute old, or older than `epoch`. */
  claimFetch(bucket: string, epoch: number, now: number): boolean {
    const cached = this.#buckets.get(bucket);
    const isCurrent = cached?.table && cached.table.epoch >= epoch;
    const due = cached
      ? now >= cached.claimed + (isCurrent ? LIFETIME_MS : FETCH_INTERVAL_MS)
      : this.#allowed && this.#buckets.size < BUCKETS_MAX && this.#ranges < RANGES_MAX;
    if (due) this.#buckets.set(bucket, { ...cached, claimed: now });
    return due;
  }

  store(bucket: string, table: RoutingTable): void {
    const cached = this.#buckets.get(bucket);
    if (!cached) return;
    this.#ranges += table.ranges.length - (cached.table?.ranges.length ?? 0);
    cached.table = table;
  }

  /** Forgets the tables that are no longer fetched. Unless `allowed`, forgets all and claims no more fetches. */
  expire(allowed: boolean, now: number): void {
    this.#allowed = allowed;
    for (const [bucket, { claimed, table }] of this.#buckets) {
      if (allowed && now < claimed + 2 * LIFETIME_MS) continue;
      this.#buckets.delete(bucket);
      this.#ranges -= table?.ranges.length ?? 0;
    }
  }
}
