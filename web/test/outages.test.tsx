import { render } from 'preact';
import { afterEach, expect, it, vi } from 'vitest';
import { answerWith } from '../src/api/client';
import { inventedRing } from '../src/demo/cluster';
import { overviewOf } from '../src/demo/overview';
import { nothing } from '../src/model/live';
import { place } from '../src/router';
import { live } from '../src/state';
import { Data } from '../src/views/Data';
import { verdictOf } from '../src/views/Locate';
import { Overview } from '../src/views/Overview';
import { Members } from '../src/views/typed/Members';

const root = document.createElement('div');
const texts = (selector: string) => [...root.querySelectorAll(selector)].map((one) => one.textContent);
const headers = { 'Ouro-Missed': 'n3, n6' };

afterEach(() => render(null, root));

it('a listing warns if any of its requests missed nodes', async () => {
  let pages = 0;
  answerWith(async (path) => {
    if (!path.startsWith('/v1/kv/users')) return Response.json({ buckets: [], indexes: [] });
    return Response.json({ items: [], more: ++pages < 3, cursor: 'c' }, pages === 2 ? { headers } : {});
  });
  place.value = { view: 'data', query: { bucket: 'users' } };
  render(<Data />, root);
  await vi.waitFor(() => expect(texts('.warning')).toEqual(['Keys may be missing, because their only copies may be on n3, n6.']), 4000);
});

it('a set that looks absent warns of missed nodes', async () => {
  answerWith(async () => Response.json({}, { status: 404, headers }));
  render(<Members name={{ bucket: 'tags', key: 'k' }} />, root);
  await vi.waitFor(() => expect(root.textContent).toContain('Members may be missing'), 4000);
});

it('a replica without a value is not said to have deleted it', () => {
  expect(verdictOf({ node: 'n1', role: 'primary', seen: true, live: [] }, []).text).toBe('no value');
  expect(verdictOf({ node: 'n1', role: 'primary', error: 'no leader' }, []).text).toBe('unknown');
});

it('the overview leads with the verdict of a critical outage, and its advice comes next', () => {
  const ring = inventedRing(3, 256);
  ring.nodes[1].reachable = ring.nodes[2].reachable = false;
  const overview = overviewOf(ring);
  overview.health.sentence = 'Not the headline.';
  overview.advice = [{ severity: 'critical', code: 'node_down', text: 'start them', fix: '' }];
  live.value = { ...nothing, overview };
  render(<Overview />, root);
  expect(texts('h1')).toEqual([`${overview.replication.sentence} View n2`]);
  expect(texts('h1 + .advice')).toEqual(['start them']);
});

it.each([0, 40])('the overview shows %i failures per second, disk use, and the down node first', (failures) => {
  const ring = inventedRing(3, 256);
  ring.nodes[2].reachable = false;
  const overview = overviewOf(ring);
  overview.nodes[0].disk = { used: 1024, free: 3072, total: 4096 };
  live.value = { ...nothing, overview, moments: [{ at: 1000, nodes: { n1: { get: 0, put: 0, delete: 0, failures } } }] };
  render(<Overview />, root);
  expect(texts('h1')).toEqual(['All 256 arcs are available. n3 is down. View n3']);
  expect(texts('tbody th')).toEqual(['n3', 'n1', 'n2']);
  expect(texts('.counts dl > div')[0]).toBe('available256');
  expect(root.querySelector('.disk')?.getAttribute('title')).toBe('25.0 % of 4.0 KiB');
  expect(texts('.lead .bad, figcaption .l-bad, td.number .bad')).toEqual(failures ? ['40 requests per second are failing.', 'failed 40', '40'] : []);
});
