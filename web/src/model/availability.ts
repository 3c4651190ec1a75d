// What stays available while nodes are down, for arcs and for the shards of a strong bucket.

import type { OverviewNode, Shard } from '../api/types';
import { count, listed, plural } from './format';
import { arcState, type ArcState, type Tally } from './ring';

export type Partition = 'arc' | 'shard';

const names_max = 6;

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

/** Such as "Zone b (15 nodes) and n7 are down." Empty if none of `names` is. */
export function downText(names: string[], zones: string[], down: string[]): string {
  const lost = [...nodesByZone(names, zones)].filter(([zone, members]) => zone && members.length > 1 && members.every((name) => down.includes(name)));
  const others = names.filter((name) => down.includes(name) && !lost.some(([, members]) => members.includes(name)));
  const parts = [...lost.map(([zone, members], i) => `${i ? 'zone' : 'Zone'} ${zone} (${members.length} nodes)`), ...others.slice(0, names_max)];
  if (others.length > names_max) parts.push(`${others.length - names_max} more`);
  return parts.length ? `${listed(parts)} ${parts.length > 1 ? 'are' : 'is'} down.` : '';
}

export function availabilityText({ full, quorum, unavailable }: Tally, unit: Partition): string {
  const total = full + quorum + unavailable;
  const share = unavailable || total === 1 ? `${count(full + quorum)} of` : 'All';
  const available = `${share} ${plural(total, unit)} ${full + quorum === 1 ? 'is' : 'are'} available`;
  if (unavailable) return `${available}; ${count(unavailable)} ${unavailable === 1 ? 'has' : 'have'} no quorum.`;
  return quorum ? `${available}, ${count(quorum)} with fewer replicas.` : `${available} and fully replicated.`;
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

/** A shard without a leader is unavailable even if a majority is up. */
export function shardState(shard: Shard, names: string[], down: string[]): ArcState {
  return shard.state === 'unavailable' ? 'unavailable' : arcState(shardVoters(shard, names), (node) => node >= 0 && !down.includes(names[node]));
}
