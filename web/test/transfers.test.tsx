import { render } from 'preact';
import { describe, expect, it } from 'vitest';
import type { Transfers } from '../src/api/types';
import { Remaining } from '../src/views/Transfers';

function shown(fields: Partial<Transfers['remaining']>) {
  const host = document.createElement('div');
  const nodes = [{ node: 'n4', arcs: 2, bytes: 3072, stalled: fields.stalled }];
  render(<Remaining remaining={{ arcs: 2, bytes: 3072, total_bytes: null, seconds: 90, nodes, ...fields }} />, host);
  return [...host.querySelectorAll('p')].map((line) => line.textContent);
}

describe('the rest of a change', () => {
  it('counts bytes before any arc is done', () => {
    expect(shown({ total_bytes: 4096 })[0]).toBe('Copied 1.0 KiB of 4.0 KiB.');
  });
  it('omits the total until it is known', () => {
    expect(shown({})).toEqual(['Remaining: 3.0 KiB for n4; about 1 min 30 s.']);
  });
  it('names a stalled receiver', () => {
    expect(shown({ stalled: true, seconds: null })[1]).toContain('Stalled: no data is arriving at n4');
  });
});
