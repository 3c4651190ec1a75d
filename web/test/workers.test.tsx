import { render } from 'preact';
import { afterEach, expect, it, vi } from 'vitest';
import { answerWith } from '../src/api/client';
import { Workers } from '../src/views/Workers';

const root = document.createElement('div');
const at = (second: number) => new Date(Date.UTC(2020, 0, 1, 0, 0, second)).toISOString();
const idle = { state: 'idle', since: at(590), reason: '', stuck: false, last_success: at(590), last_error: '', last_error_at: null };
const workers = [
  { ...idle, name: 'expiry', last_error: 'disk full', last_error_at: at(570) },
  { ...idle, name: 'hints', state: 'waiting', reason: 'n2 is down' },
  { name: 'sweep', state: 'failing', since: at(0), reason: '<b>corrupt', stuck: true, last_success: null, last_error: '<b>corrupt', last_error_at: at(598) },
];
const nodes = [{ node: 'n1', as_of: at(600), stale: false, workers }, { node: 'n2', stale: true, error: 'unreachable' }];

async function show(node?: string) {
  answerWith(async (path) => Response.json({ as_of: at(9000), nodes: nodes.filter((each) => ['/v1/workers', `/v1/workers?node=${each.node}`].includes(path)) }));
  render(<Workers node={node} />, root);
  await vi.waitFor(() => expect(root.textContent).not.toContain('Loading'), 4000);
  return [...root.querySelectorAll('tbody tr')].map((row) => [...row.children].map((cell) => cell.textContent));
}

afterEach(() => render(null, root));

it("a node lists all workers, the worst first, with ages by the node's clock", async () => {
  expect(await show('n1')).toEqual([
    ['sweep', 'stuck, failing for 10 min 0 s', '<b>corrupt', '–', '2 s ago: <b>corrupt'],
    ['hints', 'waiting for 10 s', 'n2 is down', '10 s ago', '–'],
    ['expiry', 'idle for 10 s', '–', '10 s ago', '30 s ago: disk full'],
  ]);
});

it('the cluster lists the workers that are not working, and the nodes without a report', async () => {
  expect((await show()).map((row) => row.slice(0, 2))).toEqual([['n1', 'sweep'], ['n1', 'hints']]);
  expect(root.textContent).toContain('No report from n2.');
});

it('a node without a report does not look healthy', async () => {
  await show('n2');
  expect(root.textContent).toBe('Background workers of n2No report from n2.');
});
