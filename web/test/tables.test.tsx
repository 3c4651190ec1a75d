import { render } from 'preact';
import { expect, it, vi } from 'vitest';
import { answerWith } from '../src/api/client';
import { place } from '../src/router';
import { Items } from '../src/views/tables/Items';
import { Tables } from '../src/views/tables/Tables';
import { Value } from '../src/views/Value';

it('tables link to their items, and list their indexes and attributes as text', async () => {
  const partition_key = { name: '<b>id', type: 'S' };
  const [a, b, c, d] = ['a', 'b', 'c', 'd'].map((name) => ({ name, type: 'S' }));
  const indexes = [
    { name: 'by_day', state: 'creating', local: false, partition_key, sort_key: { name: 'day', type: 'N' } },
    { name: 'queue', state: 'active', local: false, partition_key: a, sort_key: c, partition_keys: [a, b], sort_keys: [c, d] },
  ];
  answerWith(async () => Response.json({ tables: [{ name: 'orders', state: 'active', partition_key, items: 12, bytes: 900, ttl_attribute: 'until', indexes }] }));
  const root = document.createElement('div');
  render(<Tables bucket="shop" />, root);
  await vi.waitFor(() => expect(root.textContent).toMatch(/orders.*active<b>id \(S\)12.*until.*orders\/by_day.*creating.*day \(N\).*global/), 4000);
  expect(root.textContent).toContain('a (S) + b (S), c (S) + d (S)');
  expect(decodeURIComponent(root.querySelector('a')!.href)).toContain('table=orders');
  render(null, root);
});

it.each([
  ['an item beyond the first page', { item: '["ann","7"]' }, '"day": 7'],
  ['a deleted item', { item: '["bob","7"]' }, 'has no item'],
  ['a malformed item', { item: '["an' }, 'has no item'],
  ['an unknown table', { table: 'gone' }, 'There is no table gone.'],
])('a link to %s shows its result and the table selector', async (_name, query, text) => {
  const tables = [{ name: 'orders', state: 'active', partition_key: { name: 'id', type: 'S' }, sort_key: { name: 'day', type: 'N' }, indexes: [] }];
  answerWith(async (path, init) => {
    if (path.startsWith('/v1/tables')) return Response.json({ tables });
    const { Key } = JSON.parse(init!.body as string);
    return Response.json(Key ? { Item: Key.id.S === 'ann' ? Key : undefined } : { Items: [] });
  });
  place.value = { view: 'data', query };
  const root = document.createElement('div');
  render(<Items bucket="shop" />, root);
  await vi.waitFor(() => expect(root.textContent).toContain(text), 4000);
  expect(root.querySelector('select')!.textContent).toContain('orders');
  render(null, root);
});

it('an item is shown without the buttons that write', async () => {
  answerWith(async (path) => (String(path).includes('/v1/kv') ? Response.json({ id: 'ann' }) : new Response('', { status: 404 })));
  const root = document.createElement('div');
  render(<Value name={{ bucket: 'shop', key: 'orders/1' }} readOnly />, root);
  await vi.waitFor(() => expect(root.textContent).toContain('"ann"'), 4000);
  expect(root.querySelector('.buttons')!.textContent).toBe('Refresh');
  render(null, root);
});
