import { render } from 'preact';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { answerWith, get } from '../src/api/client';
import { App } from '../src/App';
import type { Grant } from '../src/model/permissions';
import { eventParser } from '../src/model/sse';
import { place } from '../src/router';
import { identity, may, mayKey, session } from '../src/session';

let root: HTMLElement;
const texts = (selector: string) => [...root.querySelectorAll(selector)].map((one) => one.textContent);
const signedIn = (...grants: Grant[]) => {
  identity.value = { mode: 'required', user: 'ann', grants };
  session.value = 'open';
};

beforeEach(() => document.body.append((root = document.createElement('div'))));
afterEach(() => {
  render(null, root);
  root.remove();
});

it('a grant covers the keys of its bucket that start with its prefix', () => {
  signedIn({ bucket: 'b', prefix: 't1/', verbs: ['read'] }, { bucket: '*', prefix_base64: 'ww==', verbs: ['write'] });
  expect(['t1/a', 't1', 't2/a'].map((key) => mayKey('read', { bucket: 'b', key }))).toEqual([true, false, false]);
  expect(['é', 'e'].map((key) => mayKey('write', { bucket: 'c', key }))).toEqual([true, false]);
  expect([may('read'), may('read', 'c'), may('monitor')]).toEqual([true, false, false]);
});

it('a user is offered only the views and the keys of their grants', async () => {
  const paths: string[] = [];
  const indexes = [{ name: 'shared' }, { name: 'per-tenant', delimiter: '/' }].map((index) => ({ ...index, fields: ['a'], state: 'ready', percent: 100 }));
  answerWith(async (path) => (paths.push(path), Response.json({ buckets: [], items: [], indexes })));
  signedIn({ bucket: 'b', prefix: 't1/', verbs: ['read', 'list'] });
  place.value = { view: 'access', query: { bucket: 'b' } };
  render(<App />, root);
  await vi.waitFor(() => expect(paths.toSorted()).toEqual(['/v1/buckets', '/v1/indexes/b', '/v1/kv/b?limit=100&prefix=t1%2F']));
  expect(texts('nav a')).toEqual(['Data']);
  await vi.waitFor(() => expect(texts('[aria-label="Query form"] option')).toEqual(['per-tenant', 'None: read every key']));
});

it('a 401 replaces the page with the sign-in form', async () => {
  answerWith(async () => Response.json({ code: 'unauthenticated' }, { status: 401 }));
  signedIn();
  render(<App />, root);
  await expect(get('/v1/overview')).rejects.toThrow();
  await vi.waitFor(() => expect(texts('h1')).toEqual(['Sign in']));
});

it('a strong bucket shows its leaders, lock holders and waiters', async () => {
  answerWith(async () => Response.json({
    buckets: [{ name: 's', conflict: 'strong' }],
    shards: [{ shard: 0, state: 'ok', leader: 'n2', term: 3, voters: ['n1', 'n2'], learners: ['n4'], bytes: null, prepared: 0 }],
    locks: [{ name: 'job', lease: 'L1', token: 'T1', waiters: 2, user: 'bob' }],
  }));
  signedIn({ bucket: 's', verbs: ['lock'] });
  place.value = { view: 'data', query: { bucket: 's', tab: 'locks' } };
  render(<App />, root);
  await vi.waitFor(() => expect(texts('[aria-label="Locks of s"] tbody tr > *')).toEqual(['job', 'bob L1', 'T1', '2']));
  place.value = { view: 'data', query: { bucket: 's', tab: 'shards' } };
  await vi.waitFor(() => expect(texts('[aria-label="Shards of s"] tbody tr > *').slice(0, 5)).toEqual(['0', 'ok', 'n2', 'n1, n2, n4 (learner)', '3']));
});

it('events are parsed however the stream is cut', () => {
  const text = 'retry: 2000\n\n: ping\n\nid: 7\r\nevent: patch\r\ndata: {"a":\ndata: "\u2028"}\n\nevent: bye\ndata:\n\nevent: cut';
  for (const pieces of [[text], [...text]]) {
    const parse = eventParser();
    expect(pieces.flatMap(parse)).toEqual([{ event: 'patch', data: '{"a":\n"\u2028"}', id: '7' }, { event: 'bye', data: '', id: '7' }]);
  }
});
