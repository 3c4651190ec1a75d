import { expect, test } from 'vitest';
import { Discovery } from '../src/transport/discovery.js';
import { NodeList } from '../src/transport/node-list.js';
import { topologyOf } from '../src/transport/topology.js';

const names = ['eu1', 'eu2', 'us1', 'us2'];
const members = names.map((name) => ({ name, http: `http://${name}`, region: name.slice(0, 2) }));

function seenFrom(node: string, downRegion?: string) {
  const nodes = members.map((each) => ({ ...each, arcs: 1, reachable: each.region !== downRegion }));
  const headers = new Headers({ 'Ouro-Region': members.find(({ http }) => http === node)!.region });
  return topologyOf({ nodes }, { node, headers, sentAt: 0 });
}

test.each([
  ['http://us1', 'eu'],
  ['http://eu1', undefined],
])('from %s with region %s, it leaves eu last and returns', (seed, region) => {
  const list = new NodeList([seed]);
  const discovery = new Discovery(list, { region, routing: true }, () => expect.unreachable());
  discovery.adopt(seenFrom(seed));
  const tried = members.map(() => {
    const node = list.pick(new Set())!;
    list.reportFailure(node);
    return node;
  });
  expect(tried.slice(0, 2).sort()).toEqual(['http://eu1', 'http://eu2']);
  expect(tried.slice(2).sort()).toEqual(['http://us1', 'http://us2']);
  list.reportFailure('http://eu1');
  list.reportFailure('http://eu2');
  discovery.adopt(seenFrom('http://us1', 'eu'));
  expect(list.all[0]).toContain('us');
  discovery.adopt(seenFrom('http://us1'));
  expect(list.all[0]).toContain('eu');
});

test.each([
  [['a', 'b', 'c'], 'aabbcc'],
  [[], 'aabbccxx'],
])('with %j preferred, retries go to %s although other calls keep one node in use', (preferred, expected) => {
  const list = new NodeList(['a', 'b', 'c', 'x']);
  list.prefer(preferred);
  const failedOn: string[] = [];
  while (failedOn.length < expected.length) failedOn.push(list.pick(new Set(), failedOn)!);
  expect(failedOn.sort().join('')).toBe(expected);
});

test("discovery neither downgrades TLS nor takes another machine's loopback, and forgets former members", () => {
  const list = new NodeList(['https://a']);
  list.setMembers('https://a', ['http://b', 'https://127.0.0.1', 'https://c']);
  expect(list.all).toEqual(['https://a', 'https://c']);
  list.setMembers('https://a', []);
  expect(list.all).toEqual(['https://a']);
});
