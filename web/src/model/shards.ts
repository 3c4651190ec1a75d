// The shards of a strong bucket that grows.

import type { Shard, ShardGrowth } from '../api/types';
import { turn } from './ring';

/** A doubling numbers the new shards after all old ones, although they lie between them on the ring. */
export function inTokenOrder(shards: Shard[]): Shard[] {
  return [...shards].sort((a, b) => turn(a.first_token ?? '0') - turn(b.first_token ?? '0'));
}

export function growthText({ to, percent, waiting_for }: ShardGrowth): string {
  return `Growing to ${to} shards: this doubling is ${percent}% done${waiting_for ? `, and waits for ${waiting_for}` : ''}.`;
}
