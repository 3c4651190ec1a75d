import { render } from 'preact';
import { afterEach, expect, it, vi } from 'vitest';
import { answerWith } from '../src/api/client';
import { Autopilot } from '../src/views/Autopilot';

const root = document.createElement('div');
const idle = { enabled: true, active: true, down_after_seconds: null, stable_for_seconds: 30, marked: false, out: [], waiting: [], refusals: [], actions: [] };

async function show(report: object) {
  answerWith(async () => Response.json({ ...idle, ...report }));
  render(<Autopilot />, root);
  await vi.waitFor(() => expect(root.textContent).not.toContain('Loading'), 4000);
  return [...root.querySelectorAll('tbody tr')].map((row) => [...row.children].map((cell) => cell.textContent));
}

afterEach(() => render(null, root));

it('refusals come first, each with its reason and command', async () => {
  const rows = await show({
    refusals: [{ node: '<b>n3', action: 'out', reason: 'zone_down', detail: 'zone a is down', command: 'ouro cluster lost n3' }],
    waiting: [{ node: 'n4', action: 'join', seconds: 12 }],
    actions: [{ node: null, action: 'double', detail: 'too few arcs', epoch: 7, at: '2020-01-01T00:00:00Z' }],
  });
  expect(rows).toEqual([
    ['out', '<b>n3', 'zone_down', 'zone a is down', expect.stringContaining('ouro cluster lost n3')],
    ['join', 'n4', 'in 12 s'],
    ['double', '–', expect.any(String), 'too few arcs'],
  ]);
});

it('a missing leader does not look like the absence of refusals', async () => {
  await show({ active: false });
  expect(root.textContent).toContain('refusals are unknown');
});
