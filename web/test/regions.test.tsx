import { render } from 'preact';
import { describe, expect, it } from 'vitest';
import type { RingDocument } from '../src/api/types';
import { inRegion, nodeColours, regionsWithOwners } from '../src/model/regions';
import { lists, ringOf } from '../src/model/ring';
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

  it('appear in a plan with what crosses the link and the metadata majority', () => {
    const root = document.createElement('div');
    render(<Crossings crossings={[{ from: 'eu', to: 'us', bytes: 100 }]} metadata={{ votes: { eu: 3, us: 2 }, majority: 'eu' }} />, root);
    expect(root.textContent).toBe('Between regions, the change copies 100 bytes from eu to us. Afterwards eu holds the metadata majority.');
  });
});
