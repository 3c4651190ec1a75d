import { expect, it } from 'vitest';
import type { Shard } from '../src/api/types';
import { inventedRing } from '../src/demo/cluster';
import { availabilityText, downText, shardState, shardVoters } from '../src/model/availability';
import { nodeColours } from '../src/model/regions';

it.each([
  [256, 0, 0, 'All 256 arcs are available and fully replicated.'],
  [0, 256, 0, 'All 256 arcs are available, 256 with fewer replicas.'],
  [200, 55, 1, '255 of 256 arcs are available; 1 has no quorum.'],
])('the headline begins with what is available (%i, %i, %i)', (full, quorum, unavailable, text) => {
  expect(availabilityText({ full, quorum, unavailable }, 'arc')).toBe(text);
});

it('down nodes are named, a whole zone as one, and many in part', () => {
  const { nodes } = inventedRing(45, 256);
  const names = nodes.map(({ name }) => name);
  const text = (down: string[]) => downText(names, nodes.map(({ zone }) => zone), down);
  expect(text([])).toBe('');
  expect(text(['n3'])).toBe('n3 is down.');
  expect(text(['n7', ...names.filter((_, i) => i % 3 === 1)])).toBe('Zone b (15 nodes) and n7 are down.');
  expect(text(names.slice(0, 9))).toBe('n1, n2, n3, n4, n5, n6 and 3 more are down.');
});

it('a shard needs a majority and a leader', () => {
  const names = ['n1', 'n2', 'n3', 'n4'];
  const shard = { state: 'ok', leader: 'n4', voters: ['n1', 'n2', 'n4'] } as Shard;
  expect(shardVoters(shard, names)).toEqual([3, 0, 1]);
  expect([['n3'], ['n4'], ['n1', 'n2']].map((down) => shardState(shard, names, down))).toEqual(['full', 'quorum', 'unavailable']);
  expect(shardState({ ...shard, state: 'unavailable', leader: null }, names, [])).toBe('unavailable');
  expect(shardState(shard, ['n1', 'n4'], [])).toBe('quorum');
});

it('nodes take the colors of their zones once their own would repeat', () => {
  const distinct = (nodes: number) => new Set(nodeColours(inventedRing(nodes, 256).nodes).values()).size;
  expect([12, 13, 45].map(distinct)).toEqual([12, 3, 3]);
});
