import { render } from 'preact';
import { act } from 'preact/test-utils';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { answerWith } from '../src/api/client';
import { unrestricted } from '../src/model/permissions';
import { place } from '../src/router';
import { identity } from '../src/session';
import { access } from '../src/state';
import { Data } from '../src/views/Data';
import { Value } from '../src/views/Value';

let root: HTMLElement;
let writes: { request: string; key: string | null; type: string | null }[];
let onWrite: () => Response;

const texts = (selector: string) => [...root.querySelectorAll(selector)].map((one) => one.textContent);
const shows = (selector: string, text: string) => vi.waitFor(() => expect(texts(selector).join('\n')).toContain(text));
const requests = () => writes.map(({ request }) => request);

async function press(name: string) {
  const find = () => [...root.querySelectorAll('button')].find((button) => (button.getAttribute('aria-label') ?? button.textContent) === name);
  await vi.waitFor(() => expect(find()).toBeDefined());
  await act(() => find()!.click());
}

async function fill(selector: string, value: string, event = 'input') {
  await vi.waitFor(() => expect(root.querySelector(selector)).not.toBeNull());
  await act(() => void Object.assign(root.querySelector(selector)!, { value }).dispatchEvent(new Event(event, { bubbles: true })));
}

/** A node whose reads return `read(path)`, or 404 for null. */
function serve(type: string, read: (path: string) => string | null) {
  answerWith(async (path, { method = 'GET', body = '', headers } = {}) => {
    if (method !== 'GET') {
      writes.push({ request: `${method} ${path} ${body}`.trim(), key: new Headers(headers).get('Idempotency-Key'), type: new Headers(headers).get('Ouro-Type') });
      return onWrite();
    }
    const text = read(path);
    return new Response(text ?? '{}', { status: text === null ? 404 : 200, headers: { 'Ouro-Type': type } });
  });
}

function open(type: string, read: (path: string) => string | null, key = 'k') {
  serve(type, read);
  render(<Value name={{ bucket: 'b', key }} />, root);
}

beforeEach(() => {
  document.body.append((root = document.createElement('div')));
  identity.value = unrestricted;
  access.value = 'write';
  writes = [];
  onWrite = () => Response.json({});
});
afterEach(() => {
  render(null, root);
  root.remove();
});

it('an edit of a document is sent as a patch, and the focus returns', async () => {
  open('document', () => '{"id":12345678901234567890,"old":1,"price":1}');
  await shows('pre', '"id": 12345678901234567890');
  await press('Edit');
  expect(document.activeElement?.tagName).toBe('TEXTAREA');
  await fill('textarea', '{"id":12345678901234567890,"price":1.10}');
  await press('Save');
  await shows('[role=status]', 'Saved.');
  expect(writes).toEqual([{ request: 'PATCH /v1/kv/b/k {"price":1.10,"old":null}', key: expect.stringMatching(/^[\da-f]{32}$/), type: 'document' }]);
  await vi.waitFor(() => expect(document.activeElement?.textContent).toBe('Edit'));
});

it('setting a field to null is explained and sends nothing', async () => {
  open('document', () => '{"a":1}');
  await press('Edit');
  await fill('textarea', '{"a":null}');
  await press('Save');
  await shows('[role=alert]', 'null in a merge patch removes the field');
  expect(writes).toEqual([]);
});

it('a new document is stored by PUT, and an error keeps the draft', async () => {
  onWrite = () => Response.json({ code: 'bad_body', detail: 'too deep' }, { status: 400 });
  open('document', () => null);
  await press('Create');
  await fill('textarea', '{"a":null}');
  await press('Save');
  await shows('[role=alert]', 'too deep');
  expect([requests(), root.querySelector('textarea')!.value]).toEqual([['PUT /v1/kv/b/k {"a":null}'], '{"a":null}']);
});

it('only the retry of a failed add reuses its idempotency key', async () => {
  open('counter', () => '18446744073709551617', '..');
  await shows('output', '18446744073709551617');
  await fill('input', '-9007199254740993');
  onWrite = () => Response.json({ code: 'timeout', detail: 'timed out', indeterminate: true }, { status: 504 });
  await press('Add');
  await shows('[role=alert]', 'may have been applied');
  onWrite = () => new Response('1');
  for (const count of [2, 3]) {
    await press('Add');
    await vi.waitFor(() => expect(writes).toHaveLength(count));
    await shows('[role=status]', 'Added -9007199254740993.');
  }
  expect(requests()).toEqual(Array(3).fill('POST /v1/kv/b/?key=..&add=-9007199254740993'));
  expect(writes.map(({ key }) => key === writes[0].key)).toEqual([true, true, false]);
});

it('a set is paged, tested, changed and deleted, and its members stay text', async () => {
  const pages: Record<string, object> = {
    '/v1/kv/b/k?limit=100': { members: ['<i>a</i>\n'], more: true, cursor: 'c+' },
    '/v1/kv/b/k?limit=100&cursor=c%2B': { members: ['z'], more: false, cursor: '' },
    '/v1/kv/b/k?member=x%20%26y': { member: 'x &y' },
  };
  open('set', (path) => (path in pages ? JSON.stringify(pages[path]) : null));
  await shows('tbody th', '<i>a</i>\\u000a');
  await press('More members');
  await press('Remove z');
  await shows('[role=status]', 'Removed z.');
  for (const [member, result] of [['x &y', 'is a member'], ['"q"', 'is not a member']]) {
    await fill('input', member);
    await press('Test');
    await shows('[role=status]', `${member} ${result}.`);
  }
  await press('Add');
  await shows('[role=status]', 'Added "q".');
  await press('Delete');
  await press('Confirm delete');
  await shows('[role=status]', 'Deleted.');
  expect(requests()).toEqual(['PATCH /v1/kv/b/k {"remove":["z"]}', 'PATCH /v1/kv/b/k {"add":["\\"q\\""]}', 'DELETE /v1/kv/b/k']);
  expect(new Set(writes.map(({ key }) => key)).size).toBe(3);
});

it('a user without the delete permission can add members but not remove them', async () => {
  identity.value = { mode: 'required', user: 'ann', grants: [{ bucket: 'b', verbs: ['read', 'write'] }] };
  open('set', () => '{"members":["a"],"more":false,"cursor":""}');
  await shows('tbody th', 'a');
  expect(texts('button').filter((text) => text !== 'Copy')).toEqual(['Test', 'Add', 'Refresh']);
});

it('the page shows the types of buckets, and sets that of an empty one without losing its properties', async () => {
  const bodies: Record<string, object> = {
    '/v1/buckets': { defaults: {}, buckets: [{ name: 'tags', type: 'set', conflict: 'siblings' }] },
    '/v1/buckets/new': { name: 'new', configured: true, ttl: 60, type: 'value' },
    '/v1/indexes/new': { indexes: [] },
    '/v1/kv/new?limit=100': { items: [], more: false },
    '/v1/kv/tags?limit=100': { items: [{ key: 'post' }], more: false },
  };
  serve('', (path) => JSON.stringify(bodies[path] ?? {}));
  place.value = { view: 'data', query: {} };
  render(<Data />, root);
  await vi.waitFor(() => expect(texts('[aria-label=Buckets] td').slice(-2)).toEqual(['set', 'merged']));
  place.value = { view: 'data', query: { bucket: 'new', tab: 'properties' } };
  onWrite = () => Response.json({ warnings: [] });
  await press('Edit properties');
  await fill('#property-type', 'counter', 'change');
  await press('Save properties');
  await vi.waitFor(() => expect(requests()[1]).toBe('PATCH /v1/buckets/new {"conflict":null,"require_context":null,"type":"counter"}'));
  place.value = { view: 'data', query: { bucket: 'tags' } };
  await vi.waitFor(() => expect(texts('[aria-label="Keys of tags"] tr > *')).toEqual(['Key', 'Preview', 'post', '']));
  expect(root.querySelector('select')).toBeNull();
});
