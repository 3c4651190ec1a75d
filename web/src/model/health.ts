// How the cluster is, in one sentence, from the ring and the members: for the invented cluster, which has no node.

import type { Cluster, Overview, OverviewNode, RingDocument } from '../api/types';
import { count, listed } from './format';
import { lists, ringOf, tally, type Tally } from './ring';

type Health = Overview['health'];

export function healthOf(arcs: Tally, down: string[]): Health {
  const total = arcs.full + arcs.quorum + arcs.unavailable;
  const who = down.length ? `${listed(down)} ${down.length > 1 ? 'are' : 'is'} down. ` : '';
  if (arcs.unavailable)
    return {
      status: 'critical',
      sentence: `${who}${count(arcs.unavailable)} of ${count(total)} arcs cannot reach a quorum.`,
    };
  if (arcs.quorum)
    return {
      status: 'degraded',
      sentence: `${who}${count(arcs.quorum)} of ${count(total)} arcs are under-replicated; reads and writes continue.`,
    };
  return { status: 'healthy', sentence: `All ${count(total)} arcs are fully replicated.` };
}

export function overviewOf(ring: RingDocument, cluster: Cluster | null): Overview {
  const members = new Map(cluster?.members.map((member) => [member.name, member]));
  const nodes: OverviewNode[] = ring.nodes.map((node) => {
    const liveness = members.get(node.name)?.liveness;
    const state = liveness?.state ?? (node.reachable ? 'alive' : 'dead');
    return { ...node, state, degraded: liveness?.degraded ?? false };
  });
  const model = ringOf(ring);
  const arcs = tally(lists(model, ring.n), (node) => nodes[node].state !== 'dead' && nodes[node].reachable);
  const down = nodes.filter((node) => node.arcs > 0 && (node.state === 'dead' || !node.reachable));
  return {
    cluster: ring.cluster,
    self: cluster?.self ?? '',
    epoch: ring.epoch,
    as_of: ring.as_of,
    health: healthOf(arcs, down.map((node) => node.name)),
    arcs: { total: ring.arcs, ...arcs },
    nodes,
  };
}
