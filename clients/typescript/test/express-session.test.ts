import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import express from 'express';
import session, { type SessionData } from 'express-session';
import { expect, test } from 'vitest';
import { OuroStore } from '../src/stores/express-session.js';
import { client, scripted, serve, SIZES } from './support/helpers.js';

declare module 'express-session' {
  interface SessionData {
    note: string;
  }
}

/** An application and one visitor. A request's `meanwhile` runs after its session has been loaded. */
async function startApp(maxAge?: number, bucket = client.bucket('strong')) {
  const prefix = `${randomUUID()}/`;
  const store = new OuroStore(bucket, { prefix });
  const interruptions: (() => Promise<unknown>)[] = [];
  const app = express();
  app.use(session({ store, secret: 'test', resave: false, saveUninitialized: false, cookie: { maxAge } }));
  app.use(async (_request, _response, next) => {
    await interruptions.pop()?.();
    next();
  });
  app.get('/write/:size', (request, response) => {
    request.session.note = 'x'.repeat(Number(request.params.size));
    response.send('ok');
  });
  app.get('/read', (request, response) => response.send(request.session.note ?? 'none'));
  app.get('/extend', (request, response) => {
    request.session.cookie.maxAge = 7200_000;
    response.send('ok');
  });
  app.get('/login', (request, response) =>
    request.session.regenerate(() => {
      request.session.note = 'user';
      response.send('ok');
    }),
  );
  app.get('/logout', (request, response) => request.session.destroy(() => response.send('ok')));
  app.get('/save-early', async (request, response) => {
    await promisify(request.session.save.bind(request.session))();
    await promisify(store.destroy.bind(store))(request.sessionID);
    request.session.note = 'late';
    response.send('ok');
  });
  const url = await serve(app);

  let cookie = '';
  const visit = async (path: string, meanwhile?: () => Promise<unknown>) => {
    if (meanwhile) interruptions.push(meanwhile);
    const response = await fetch(url + path, { headers: { cookie } });
    cookie = response.headers.get('Set-Cookie')?.split(';')[0] ?? cookie;
    return response.text();
  };
  const hoursLeft = async () =>
    (await bucket.scan({ prefix }).toArray()).map(({ value }) =>
      Math.round((Number(value.expires) - Date.now()) / 3600_000),
    );
  return { store, visit, hoursLeft };
}

test.each(SIZES)('a session of %i bytes lasts until a login replaces it', async (size) => {
  const { visit, hoursLeft } = await startApp();
  await visit(`/write/${size}`);
  expect([await visit('/read'), await visit('/read')]).toEqual(['x'.repeat(size), 'x'.repeat(size)]);
  await visit('/login');
  expect([await visit('/read'), await hoursLeft()]).toEqual(['user', [24]]);
});

test("a touch moves the expiry to the cookie's, and overwrites no concurrent change", async () => {
  const { visit, hoursLeft } = await startApp(3600_000);
  await visit('/write/1');
  expect(await hoursLeft()).toEqual([1]);
  await visit('/extend', () => visit('/write/2'));
  expect([await hoursLeft(), await visit('/read')]).toEqual([[2], 'xx']);
});

test.each(['/read', '/write/2'])('a slow %s does not undo a logout', async (path) => {
  const { visit, hoursLeft } = await startApp();
  await visit('/write/1');
  await visit(path, () => visit('/logout'));
  expect([await visit('/read'), await hoursLeft()]).toEqual(['none', []]);
});

test('the request that created a session does not undo its destruction', async () => {
  const { visit } = await startApp();
  expect([await visit('/save-early'), await visit('/read')]).toEqual(['ok', 'none']);
});

test('a cookie can outlast the longest TTL', async () => {
  const { visit } = await startApp(1000 * 365 * 86_400_000);
  await visit('/write/1');
  expect([await visit('/read'), await visit('/read')]).toEqual(['x', 'x']);
});

test('the store lists, counts and clears only its own sessions', async () => {
  const [{ store, visit }, other] = [await startApp(), await startApp()];
  await Promise.all([visit('/write/1'), other.visit('/write/2')]);
  expect(Object.values((await promisify(store.all.bind(store))())!)).toMatchObject([{ note: 'x' }]);
  expect(await promisify(store.length.bind(store))()).toBe(1);
  await promisify(store.clear.bind(store))();
  expect([await visit('/read'), await other.visit('/read')]).toEqual(['none', 'xx']);
});

test('a bucket that is not strong is reported', async () => {
  const store = new OuroStore(client.bucket('lww'));
  await expect(promisify(store.set.bind(store))('id', { cookie: {} } as SessionData)).rejects.toThrow('strong');
});

test('no login succeeds until the bucket is strong', async () => {
  const { visit } = await startApp(undefined, client.bucket('late-sessions'));
  await expect.poll(() => visit('/read')).toContain('sessions need a strong bucket');
  expect(await visit('/login')).toContain('sessions need a strong bucket');
  await client.createBucket('late-sessions', { conflict: 'strong', shards: 1 });
  expect([await visit('/login'), await visit('/read')]).toEqual(['ok', 'user']);
});

test('the first login succeeds after another client has created the strong bucket', async () => {
  const bucket = (await scripted([])).client.bucket('operator-sessions');
  const { visit } = await startApp(undefined, bucket);
  await expect.poll(() => visit('/read')).toContain('sessions need a strong bucket');
  await client.createBucket('operator-sessions', { conflict: 'strong', shards: 1 });
  await expect.poll(() => bucket.target.transport.cluster.strongBuckets.size).toBe(1);
  expect([await visit('/login'), await visit('/read')]).toEqual(['ok', 'user']);
});
