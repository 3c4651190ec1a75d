import { render } from 'preact';
import { afterEach, expect, it, vi } from 'vitest';
import { answerWith } from '../src/api/client';
import type { Overview, Partitions } from '../src/api/types';
import { inventedRing } from '../src/demo/cluster';
import { overviewOf } from '../src/demo/overview';
import { nothing } from '../src/model/live';
import { place } from '../src/router';
import { live, ring } from '../src/state';
import { RingView } from '../src/views/RingView';
import { SlowRequests } from '../src/views/SlowRequests';

const root = document.createElement('div');
const texts = (selector: string) => [...root.querySelectorAll(selector)].map((one) => one.textContent.trim());

afterEach(() => render(null, root));

function showRing(nodes: number, verdict: Partial<Partitions> = {}, more: Partial<Overview> = {}) {
  ring.value = inventedRing(nodes, 64);
  for (const node of ring.value.nodes) node.zone = '';
  const overview = { ...overviewOf(ring.value), ...more };
  Object.assign(overview.replication!.arcs, verdict);
  live.value = { ...nothing, overview };
  place.value = { view: 'ring', query: {} };
  answerWith(async () => Response.json({ buckets: [], nodes: [] }));
  render(<RingView />, root);
}

it('the ring shows the verdict of the server although all nodes respond', () => {
  showRing(3, { state: 'unavailable', sentence: 'Any words.', unavailable: [5], replicas: [{ node: 'n2', state: 'behind', partitions: [1] }] });
  expect(texts('h1 .bad')).toEqual(['Any words.']);
  expect(texts('.middle')).toEqual(['63']);
  expect(root.querySelectorAll('.bands .p-behind')).toHaveLength(1);
  expect(texts('.legend li')).toEqual(['n1', 'n2', 'n3', 'behind']);
});

it.each([[4, 'draining, about 9 s left'], [undefined, 'the oldest has waited 30 s']])('hints have a time left only if all targets drain (%s)', (remaining_seconds, text) => {
  const targets = { n2: { count: 1, bytes: 5, remaining_seconds: 9 }, n3: { count: 1, bytes: 5, remaining_seconds } };
  showRing(3, {}, { hints: { count: 2, bytes: 10, oldest_seconds: 30, targets } });
  expect(texts('.facts li')).toEqual([`2 hints for n2 and n3 (10 bytes): ${text}`]);
});

it.each(['behind', 'rebuilding', 'down', 'unavailable'] as const)('the ring of current arcs names a strong bucket that is %s', (state) => {
  const { arcs } = overviewOf(inventedRing(3, 64)).replication!;
  const bank = { ...arcs, state, sentence: 'Any words.' };
  showRing(3, {}, { replication: { state, sentence: '', arcs, shards: { audit: arcs, bank } } });
  expect(texts('.facts li')).toEqual(['Bucket bank: Any words.']);
});

it.each([[false, 'No pending hints'], [true, 'No hints on the nodes that respond']])('a node without a report may have hints (%s)', (stale, text) => {
  const { nodes } = overviewOf(inventedRing(3, 64));
  nodes[1].stale = stale;
  showRing(3, {}, { nodes, hints: { count: 0, bytes: 0, oldest_seconds: 0, targets: {} } });
  expect(texts('.facts li')).toEqual([text]);
});

it.each([13, 50])('%i nodes without zones have a named row each', (nodes) => {
  showRing(nodes);
  expect(texts('.row-names li')).toEqual(ring.value!.nodes.map(({ name }) => name));
});

it('the slowest request stays first, with its whole record, however many follow', async () => {
  const common = { op: 'scan', bucket: 'orders', key: '', outcome: 'ok' };
  const slow = { ...common, at: '2027-01-01T00:00:00Z', time_us: 2e6, method: 'POST', route: '/v1/query/{bucket}', fields: ['state'], examined: 9000, address: '10.0.0.7:5000', request_id: 'r1', stages_us: { read_pool: 15e5 } };
  const fast = Array.from({ length: 90 }, (_, i) => ({ ...common, at: '2027-01-01T00:00:05Z', time_us: 300 + i }));
  answerWith(async () => Response.json({ as_of: '2027-01-01T00:00:09Z', nodes: [{ node: 'n1', requests: [...fast, slow] }, { node: 'n2', stale: true }] }));
  render(<SlowRequests />, root);
  await vi.waitFor(() => expect(texts('[aria-label="Slow requests"] tbody tr')[0]).toMatch(/^2000.0 ms.*no index, 9,000 examined10.0.0.7$/), 4000);
  expect(texts('.record dd')).toEqual(expect.arrayContaining(['state', '10.0.0.7:5000', 'r1', '1500.0 ms']));
  expect(texts('.warning')).toEqual(['n2 did not report.']);
});
