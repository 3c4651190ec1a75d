import { expect, test } from 'vitest';
import type { Shard } from '../src/api/types';
import { growthText, inTokenOrder } from '../src/model/shards';

test('the shards of a grown bucket are drawn in the order of their tokens', () => {
  const shards = ['0', '8', '4', 'c'].map((digit, shard) => ({ shard, first_token: digit.padEnd(16, '0') }) as Shard);
  expect(inTokenOrder(shards).map(({ shard }) => shard)).toEqual([0, 2, 1, 3]);
});

test('growth names what it waits for', () => {
  expect(growthText({ to: 8, percent: 40, waiting_for: null })).toBe('Growing to 8 shards: this doubling is 40% done.');
  expect(growthText({ to: 2, percent: 0, waiting_for: 'a leader of shard 1' })).toContain('waits for a leader of shard 1');
});
