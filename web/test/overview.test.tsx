import { render } from 'preact';
import { afterEach, expect, it, vi } from 'vitest';
import { answerWith } from '../src/api/client';
import type { Overview as Document, Partitions } from '../src/api/types';
import { inventedRing } from '../src/demo/cluster';
import { overviewOf } from '../src/demo/overview';
import { nothing } from '../src/model/live';
import { live, ring } from '../src/state';
import { Overview } from '../src/views/Overview';

const root = document.createElement('div');
const texts = (selector: string) => [...root.querySelectorAll(selector)].map((one) => one.textContent.trim());
const column = (name: string) => texts(`tbody tr > :nth-child(${texts('thead th').indexOf(name) + 1})`);

afterEach(() => render(null, root));

function show(more: Partial<Document> = {}, verdict: Partial<Partitions> = {}, responses: Record<string, unknown> = {}) {
  ring.value = inventedRing(3, 64);
  const overview = { ...overviewOf(ring.value), ...more };
  Object.assign(overview.replication!.arcs, verdict);
  for (const node of overview.nodes) node.disk = { used: 24 * 2 ** 30, free: 2 ** 30, total: 25 * 2 ** 30 };
  const numbers = { get: 0, put: 0, delete: 2, scan: 40 };
  live.value = { ...nothing, overview, moments: [{ at: Date.now(), nodes: { n1: numbers, n2: numbers, n3: numbers } }] };
  answerWith(async (path) => Response.json(Object.entries(responses).find(([route]) => String(path).includes(route))?.[1] ?? {}));
  render(<Overview />, root);
}

it('scans, queries and deletes count as requests', () => {
  show();
  expect(root.querySelector('.chart svg')!.getAttribute('aria-label')).toBe('Requests per second: GET 0, PUT 0, DELETE 6.0, scan, query 120');
  expect(column('scan/s')).toEqual(['40', '40', '40']);
  expect(column('delete/s')).toEqual(['2.0', '2.0', '2.0']);
});

it("the data, Ouro's files and the file system each have their own label", async () => {
  const keys = [{ files: 3, bytes: 2 ** 20 }, { files: 1, bytes: 2 ** 21 }];
  show({}, {}, {
    '/v1/usage': { stored: { keys: 1200, bytes: 60 * 2 ** 20, partial: true } },
    '/v1/encryption': { nodes: [{ node: 'n1', keys }, { node: 'n2', keys }, { node: 'n3', stale: true }] },
  });
  await vi.waitFor(() => expect(texts('.facts li')).toEqual(expect.arrayContaining([
    'Data: about 1,200 keys, 60.0 MiB, uncompressed and counting each key once. The count may be incomplete',
    "Ouro's files: 6.0 MiB on 2 of 3 nodes, counting all replicas and logs",
  ])), 4000);
  expect(column("Ouro's files")).toEqual(['3.0 MiB', '3.0 MiB', '–']);
  expect(column('File system used')).toEqual(['24.0 GiB', '24.0 GiB', '24.0 GiB']);
});

it('the overview says when there is no backup, and otherwise its age', () => {
  show();
  expect(texts('.facts .warning')).toEqual(['No backup of this cluster is recorded.']);
  render(null, root);
  show({ last_backup: { id: 'b', destination: '/mnt', started: '', finished: '', age_seconds: 7200, keys: 2, bytes: 10 } });
  expect(texts('.facts li')).toEqual(['Last backup 2 h 0 min ago: 2 keys (10 bytes) to /mnt']);
});

it('a join has one progress, and only faults count against the arcs', () => {
  const replicas: Partitions['replicas'] = [{ node: 'n3', state: 'moving', partitions: [1, 2, 3, 4] }, { node: 'n2', state: 'behind', partitions: [4, 5, 6] }];
  show({ transfers: { change: 'n3 is joining', total_arcs: 48, arcs: 8, bytes: 0 } }, { current: 58, unavailable: [6], replicas });
  expect(texts('.facts li')[0]).toBe('n3 is joining: 40 of 48 arcs moved');
  expect(texts('.counts dd')).toEqual(['63', '61', '2', '1']);
});
