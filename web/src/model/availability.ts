// What stays available while nodes are down, for arcs and for the shards of a strong bucket.

import type { OverviewNode, Shard } from '../api/types';
import type { ArcState, Tally } from './ring';

export type Partition = 'arc' | 'shard';

export const isDown = (node: OverviewNode): boolean => node.state === 'dead' || !node.reachable;

/** Down nodes, then suspect and slow ones, then the rest. Each group keeps its order. */
export function downFirst(nodes: OverviewNode[]): OverviewNode[] {
  return [...nodes].sort((a, b) => stateRank(a) - stateRank(b));
}

export const stateRank = (node: OverviewNode): number => (isDown(node) ? 0 : node.degraded || node.state === 'suspect' ? 1 : 2);

/** The names of the nodes in each zone. `zones` is parallel to `names`. */
export function nodesByZone(names: string[], zones: string[]): Map<string, string[]> {
  return new Map([...new Set(zones)].map((zone) => [zone, names.filter((_, node) => zones[node] === zone)]));
}

export function countStates(states: ArcState[]): Tally {
  const counts: Tally = { full: 0, quorum: 0, unavailable: 0 };
  for (const state of states) ++counts[state];
  return counts;
}

/** The voters of a shard as indices into `names`, the leader first. A former member is -1. */
export function shardVoters({ voters, leader }: Shard, names: string[]): number[] {
  return [...(voters ?? [])].sort((a, b) => Number(b === leader) - Number(a === leader)).map((name) => names.indexOf(name));
}
