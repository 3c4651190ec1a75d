import { expect, it } from 'vitest';
import type { Shard } from '../src/api/types';
import { inventedRing } from '../src/demo/cluster';
import { shardVoters } from '../src/model/availability';
import { nodeColours } from '../src/model/regions';

it('the leader of a shard comes first', () => {
  const names = ['n1', 'n2', 'n3', 'n4'];
  const shard = { state: 'ok', leader: 'n4', voters: ['n1', 'n2', 'n4'] } as Shard;
  expect(shardVoters(shard, names)).toEqual([3, 0, 1]);
});

it('nodes take the colors of their zones once their own would repeat', () => {
  const distinct = (nodes: number) => new Set(nodeColours(inventedRing(nodes, 256).nodes).values()).size;
  expect([12, 13, 45].map(distinct)).toEqual([12, 3, 3]);
});
