import { expect, test } from 'vitest';
import { NodeList } from '../src/transport/node-list.js';

const member = (node: string, region = 'default') => ({ node, region, reachable: true });
const members = ['eu1', 'eu2', 'us1', 'us2'].map((name) => member(`http://${name}`, name.slice(0, 2)));

test.each([
  ['http://us1', 'eu'],
  ['http://eu1', undefined],
])('from %s with region %s, it leaves eu last and returns', (seed, region) => {
  const list = new NodeList([seed], region);
  list.setMembers(seed, members);
  const tried = members.map(() => {
    const node = list.pick(new Set())!;
    list.reportFailure(node);
    return node;
  });
  expect(tried.slice(0, 2).sort()).toEqual(['http://eu1', 'http://eu2']);
  expect(tried.slice(2).sort()).toEqual(['http://us1', 'http://us2']);
  list.reportFailure('http://eu1');
  list.reportFailure('http://eu2');
  list.setMembers(
    'http://us1',
    members.map((each) => ({ ...each, reachable: each.region === 'us' })),
  );
  expect([list.all[0], list.unreachableRegion]).toEqual([expect.stringContaining('us'), 'eu']);
  list.setMembers('http://us1', members);
  expect(list.all[0]).toContain('eu');
});

test("discovery neither downgrades TLS nor takes another machine's loopback, and forgets former members", () => {
  const list = new NodeList(['https://a']);
  list.setMembers(
    'https://a',
    ['http://b', 'https://127.0.0.1', 'https://c'].map((node) => member(node)),
  );
  expect(list.all).toEqual(['https://a', 'https://c']);
  list.setMembers('https://a', []);
  expect(list.all).toEqual(['https://a']);
});
