import { render } from 'preact';
import { describe, expect, it } from 'vitest';
import type { Overview, OverviewNode, RingDocument } from '../src/api/types';
import { inRegion, nodeColours, regionsWithOwners, replicasOf, writerOf } from '../src/model/regions';
import { lists, ringOf } from '../src/model/ring';
import { keysText } from '../src/views/buckets/Buckets';
import { Cells } from '../src/views/Hearing';
import { Boards } from '../src/views/Metrics';
import { Arcs } from '../src/views/Overview';
import { Crossings, RegionLinks } from '../src/views/Regions';

const node = (name: string, region: string) => ({ id: 0, name, region, http: '', peer: '', zone: '', weight: 1, reachable: true, arcs: 1, share: 0.5 });
const whole: RingDocument = {
  cluster: 'c', epoch: 1, as_of: '', n: 2, arcs: 2, owners: ['e1', 'e2'],
  nodes: [node('e1', 'eu'), node('u1', 'us'), node('e2', 'eu'), node('u2', 'us'), node('a1', 'ap')],
  regions: [{ name: 'eu', first: true, owners: ['e1', 'e2'] }, { name: 'us', first: false, owners: ['u2', 'u1'] }, { name: 'ap', first: false, owners: [] }],
};

describe('regions', () => {
  it('have a ring of their own nodes, unless they own nothing', () => {
    expect(regionsWithOwners(whole)).toEqual(['eu', 'us']);
    const model = ringOf(inRegion(whole, 'us'));
    expect(lists(model, 2).map((list) => list.map((index) => model.nodes[index]))).toEqual([['u2', 'u1'], ['u1', 'u2']]);
    expect(ringOf(inRegion(whole, 'ap')).distinct).toBe(0);
  });

  it('color a node as its ring does', () => {
    expect(nodeColours(whole.nodes).get('u2')).toBe('p-1');
  });

  it('show a link with its lag and traffic, and names as text', () => {
    const root = document.createElement('div');
    render(<RegionLinks links={[{ from: '<b>', to: 'us', reachable: true, lag_seconds: 0.2, bytes_per_second: 100 }, { from: 'us', to: '<b>', reachable: false, lag_seconds: null }]} />, root);
    const rows = [...root.querySelectorAll('tbody tr')].map((row) => row.textContent);
    expect(rows[0]).toMatch(/<b> → us.*up.*under 1 s.*100 bytes\/s/);
    expect(rows[1]).toContain('down');
    expect(rows[1]).not.toContain('under');
    expect(root.querySelector('b')).toBeNull();
  });

  it('show which region relays a link', () => {
    const root = document.createElement('div');
    render(<RegionLinks links={[{ from: 'eu', to: 'us', reachable: true, via: '<i>ap' }, { from: 'eu', to: 'ap', reachable: true, via: null }]} />, root);
    expect([...root.querySelectorAll('tbody .sign')].map((sign) => sign.textContent)).toEqual(['relayed by <i>ap', 'up']);
  });

  it('have counts of their own, and that of the node comes first', () => {
    const arcs = (full: number) => ({ total: 8, full, quorum: 0, unavailable: 8 - full });
    const overview = { self: 'u1', arcs: arcs(8), nodes: whole.nodes, regions: [{ name: 'eu', arcs: arcs(0) }, { name: 'us', arcs: arcs(8) }, { name: 'ap', arcs: { ...arcs(0), total: 0 } }] };
    const root = document.createElement('div');
    render(<Arcs document={overview as unknown as Overview} />, root);
    expect([...root.querySelectorAll('.counts')].map((counts) => counts.textContent)).toEqual([
      "In us, this node's regionavailable8all replicas up8at quorum0unavailable0",
      'In eu, as seen from usavailable0all replicas up0at quorum0unavailable8',
    ]);
  });

  it('are named with the replicas of a bucket and the writer of a value', () => {
    expect(replicasOf({ name: 'b', n: 3, regions: '' }, whole)).toBe('eu:3');
    expect(replicasOf({ name: 'b', n: 4, regions: 'eu:2,us:2' }, whole)).toBe('eu:2,us:2');
    expect(replicasOf({ name: 'b', n: 4, regions: '', default_regions: 'eu:2,us:2' }, whole)).toBe('eu:2,us:2 (default)');
    expect(replicasOf({ name: 'b', n: 3 }, { ...whole, regions: undefined })).toBe('3');
    const etag = '0000000a000000010000000000000002';
    expect(writerOf(etag, [{ ...node('u1', 'us'), id: 10 }])).toBe('u1 in us');
    expect(writerOf(etag, [{ ...node('n1', ''), id: 10 }])).toBe('n1');
    expect(writerOf(etag, whole.nodes)).toBe('10.1.2');
    expect(keysText({ name: 'b', type: 'set' }, { keys: 3, accuracy: 'counted', partial: false })).toBe('3 members');
  });

  it('that are cut off have unknown rows in the connectivity matrix', () => {
    const root = document.createElement('div');
    const members = [{ node: 'e1', state: 'dead' as const, degraded: false, since: null, round_trip_us: null }];
    render(<Cells rows={[{ node: 'e1', stale: true, error: 'unreachable' }, { node: 'u1', stale: false, members }]} />, root);
    expect([...root.querySelectorAll('tbody tr')].map((row) => row.textContent?.trim())).toEqual(['e1selfunknown', 'u1down for self']);
  });

  it('have a chart of their lag, beside that of the fullest disk', () => {
    const root = document.createElement('div');
    const rows = { e1: { disk_free: 4096, region_lag_us: 2e5 }, u1: { disk_free: 1024, region_lag_us: 3e7 }, u2: { disk_free: 8192, region_lag_us: 1e6 } };
    render(<Boards moments={[{ at: 1e12, nodes: rows }]} node="" nodes={whole.nodes.slice(0, 4) as unknown as OverviewNode[]} />, root);
    expect([...root.querySelectorAll('svg[role=img]')].map((chart) => chart.getAttribute('aria-label'))).toEqual([
      'Free disk space: lowest, now u1 1.0 KiB',
      'Lag behind other regions: eu 0.2 s, us 30 s',
    ]);
  });

  it('appear in a plan with what crosses the link and the metadata majority', () => {
    const root = document.createElement('div');
    render(<Crossings crossings={[{ from: 'eu', to: 'us', bytes: 100 }]} metadata={{ votes: { eu: 3, us: 2 }, majority: 'eu' }} />, root);
    expect(root.textContent).toBe('Between regions, the change copies 100 bytes from eu to us. Afterwards eu holds the metadata majority.');
  });
});
