import { describe, expect, it } from 'vitest';
import type { ArcFigures } from '../src/api/types';
import { inventedRing } from '../src/demo/cluster';
import { figureOf } from '../src/model/figures';
import { classesOf, paintNodes, scaled } from '../src/model/paint';
import { lists, ringOf } from '../src/model/ring';

const ring = ringOf(inventedRing(3, 4));
const all = lists(ring, 2);
const told = {
  as_of: '',
  nodes: [
    { node: 'n1', stale: false, arcs: [0, 2], reads: [8, 1], writes: [2, 0], bytes: null, hints: [{ node: 'n3', arcs: [1], hints: [5] }] },
    { node: 'n2', stale: false, arcs: [1], reads: [3], writes: [1], bytes: [700], hints: [{ node: 'n3', arcs: [1], hints: [2] }] },
    { node: 'n3', stale: true, error: 'unreachable' },
  ],
} as ArcFigures;

describe('what a replica has', () => {
  it('is nothing where its node says nothing of it, and not known where the node is silent', () => {
    const load = figureOf('load', ring, told);
    expect([load(0, 0), load(1, 0), load(1, 1), load(0, 2)]).toEqual([10, 0, 4, undefined]);
    const bytes = figureOf('bytes', ring, told);
    expect([bytes(0, 0), bytes(1, 1)]).toEqual([undefined, 700]); // n1 has not measured yet
  });
  it('is what all others keep for it, also when it is away', () => {
    const hints = figureOf('hints', ring, told);
    expect([hints(1, 2), hints(0, 2), hints(1, 0)]).toEqual([7, 0, 0]);
  });
  it('is not known before anybody was asked', () => {
    expect(figureOf('hints', ring, null)(0, 0)).toBeUndefined();
  });
});

describe('a scale', () => {
  it('has a step for the greatest value, and one for nothing alone', () => {
    const values = [[0, 1], [20, 100], [21, 99], [100, 0]];
    const paint = scaled('load', (arc, node) => values[arc][node], values.map(() => [0, 1]));
    expect(paint.legend.map(({ label }) => label)).toEqual(['0/s', '20/s', '40/s', '60/s', '80/s', '100/s']);
    expect([paint.entry(0, 0), paint.entry(0, 1), paint.entry(1, 0), paint.entry(2, 0), paint.entry(1, 1)]).toEqual([0, 1, 1, 2, 5]);
  });
  it('has no halves of things that are counted', () => {
    const paint = scaled('hints', (arc) => arc, [[0], [0], [0]]);
    expect(paint.legend).toEqual([{ paint: 'p-s0', label: '0' }, { paint: 'p-s3', label: '1' }, { paint: 'p-s5', label: '2' }]);
    expect(paint.entry(1, 0)).toBe(1);
  });
  it('says which replicas are not known', () => {
    const paint = scaled('hints', figureOf('hints', ring, null), all);
    expect(paint.legend[paint.entry(0, all[0][0])].label).toBe('unknown');
  });
});

it('nodes keep their colour in every arc, and share one after twelve', () => {
  const many = ringOf(inventedRing(13, 64));
  const classes = classesOf(paintNodes('node', many));
  expect([classes(0, 0), classes(63, 0), classes(0, 12)]).toEqual(['p-0', 'p-0', 'p-0']);
  expect(paintNodes('node', many).entry(0, 12)).toBe(12);
});
