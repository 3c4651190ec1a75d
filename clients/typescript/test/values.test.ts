import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { DELETE, KEEP, Op, type Result } from '../src/index.js';
import { client, documentOf, notApplied, SIZES, times } from './support/helpers.js';

const siblings = client.bucket('siblings');
const strong = client.bucket('strong');

describe.each(SIZES)('a value of %i bytes', (size) => {
  const document = documentOf(size);

  test.each(['siblings', 'lww', 'strong', 'document'])('is the same in every read of a %s bucket', async (kind) => {
    const bucket = client.bucket(kind);
    const key = `size/${size}/`;
    using watch = await bucket.watch({ prefix: key, values: true });
    await bucket.putJson(key, document);
    const entry = await bucket.get(key);
    expect(entry.text()).toBe(JSON.stringify(document));
    const [item] = await bucket.scan({ prefix: key, values: true }).toArray();
    expect([item?.value.json(), item?.value.etag]).toEqual([document, entry.etag]);
    expect((await watch.next())?.values[0]?.json()).toEqual(document);
    expect(await bucket.query(null, {}, { prefix: key }).toArray()).toMatchObject([{ key, document }]);
    const [, read] = await bucket.batch([Op.putJson(key, documentOf(size, 'y')), Op.get(key)]);
    expect((read as Result).json()).toEqual(documentOf(size, 'y'));
    for (const existed of [true, false]) expect(await bucket.delete(key)).toEqual({ existed, mayReturn: false });
    expect(await bucket.getJson(key)).toBeUndefined();
  });

  test('can be compared and set with the ETag of a read', async () => {
    const key = `cas/${size}`;
    await strong.putJson(key, document, { ifAbsent: true });
    const { etag } = await strong.get(key);
    await strong.putJson(key, documentOf(size, 'y'), { ifMatch: etag });
    await expect(strong.put(key, 'late', { ifMatch: etag })).rejects.toMatchObject(notApplied('precondition_failed'));
  });

  test('loses no concurrent update', async () => {
    const bucket = client.bucket<{ n: number }>('strong');
    const key = `update/${size}`;
    await Promise.all(
      times(4, () => bucket.updateJson(key, (entry) => ({ ...document, n: (entry.json()?.n ?? 0) + 1 }))),
    );
    expect((await bucket.getJson(key))?.n).toBe(4);
  });

  test('has siblings until an update merges them', async () => {
    const key = `siblings/${size}`;
    const { context } = await siblings.get(key);
    const bytes = randomBytes(size);
    await siblings.put(key, bytes, { context });
    await siblings.putJson(key, document, { context });
    await expect(siblings.getJson(key)).rejects.toMatchObject(notApplied('siblings'));
    await siblings.update(key, ({ values }) =>
      values
        .map((value) => bytes.equals(value.bytes))
        .sort()
        .join(),
    );
    expect((await siblings.get(key)).text()).toBe('false,true');
  });
});

test('any key reaches only itself, also in the bucket ".."', async () => {
  const bucket = client.bucket('..');
  const keys = ['.', '..', 'a b', 'a%2Fb', 'a&b=#?', 'a+b', 'a/../b', 'a//b', '\ufeffé😀'];
  for (const key of keys) await bucket.put(key, key);
  await bucket.put(Uint8Array.of(255, 0), '');
  const items = await bucket.scan({ values: true }).toArray();
  expect(items.pop()?.keyBytes).toEqual(Uint8Array.of(255, 0));
  expect(items.map(({ key, value }) => [key, value.text()])).toEqual(keys.map((key) => [key, key]));
});

test.each([siblings, strong])(
  'an update in $name keeps the type, metadata and expiry',
  async (bucket) => {
    const kept = { contentType: 'text/csv', meta: { größe: 'voilà 日本 à', empty: '' } };
    await bucket.put('kept', 'a', { ...kept, ttlSeconds: 600 });
    await bucket.update('kept', async (entry) => `${entry.text()},b`);
    const entry = await bucket.update('kept', () => KEEP);
    expect(entry.text()).toBe('a,b');
    expect(entry.value).toMatchObject({ ...kept, expires: expect.any(Date) });
    await bucket.update('kept', async ({ values }) => {
      await bucket.delete('kept');
      return values.length ? 'after a delete' : KEEP;
    });
    expect((await bucket.get('kept')).values.filter(({ expires }) => !expires)).toEqual([]);
    await bucket.update('kept', () => 'renewed', { renew: true });
    expect((await bucket.get('kept')).value?.expires).toBeUndefined();
    await bucket.update('kept', () => DELETE, { ttlSeconds: 'keep' });
    expect((await bucket.get('kept')).values).toEqual([]);
  },
);

test.each([1, 200])('a get returns %i items of metadata that a batch wrote', async (count) => {
  const meta = Object.fromEntries(times(count, (i) => [`name${i}`, 'Zoë']));
  await siblings.batch([Op.put('meta', 'v', { meta })]);
  expect((await siblings.get('meta')).value?.meta).toEqual(meta);
});

test('a batch of any size keeps the order of each key, and returns errors in place', async () => {
  const results = await siblings.batch([
    Op.put('batch', '1'),
    Op.add('batch', 1),
    Op.put('batch', '2'),
    ...times(1100, (i) => Op.get(`absent/${i}`)),
    Op.get('batch'),
  ]);
  expect(results[1]).toMatchObject({ name: 'NotAppliedError' });
  expect(results.filter(({ status }) => status === 404)).toHaveLength(1100);
  expect((results.at(-1) as Result).text()).toBe('2');
});

test('a document is patched and renewed, but not updated', async () => {
  const bucket = client.bucket('document');
  await bucket.patch('ann', { a: 1, b: 2 });
  await bucket.patch('ann', '{"a":null,"c":2.50}', { renew: true, ttlSeconds: 600 });
  await expect(bucket.update('ann', () => '{}')).rejects.toMatchObject(notApplied('wrong_type'));
  await expect(bucket.addMembers('ann', ['x'])).rejects.toMatchObject(notApplied('wrong_type'));
  const { value } = await bucket.get('ann');
  expect([value?.text(), value?.expires]).toEqual(['{"b":2,"c":2.50}', expect.any(Date)]);
});

test.each(['counter', 'strong'])('a sum in a %s bucket is never rounded', async (kind) => {
  const bucket = client.bucket(kind);
  expect(await bucket.add('sum', -2)).toBe(-2);
  await bucket.batch([Op.add('sum', 2n ** 60n + 1n)]);
  expect(await bucket.add('sum', 2n)).toBe(2n ** 60n + 1n);
  await expect(bucket.add('sum', 1)).rejects.toThrow('add a bigint');
});

test.each([siblings, strong])('large integers in $name stay exact, also through an update', async ({ name }) => {
  const bucket = client.bucket<object>(name);
  const id = 2n ** 60n + 1n;
  const document = { id, text: `"${id}\\`, list: [-id, Number.MAX_SAFE_INTEGER, 0.1 + 0.2, 1e300] };
  await bucket.putJson('big', document);
  await bucket.putJson('big', (await bucket.getJson('big'))!);
  await bucket.updateJson('big', (entry) => ({ ...entry.json(), n: 2 }));
  expect((await bucket.get('big')).text()).toContain(`{"id":${id},`);
  expect(await bucket.getJson('big')).toEqual({ ...document, n: 2 });
  expect(await bucket.getJson('big', { bigint: false })).toMatchObject({ id: 2 ** 60 });
  expect(await bucket.query(null, { id }, { prefix: 'big' }).toArray()).toMatchObject([{ document }]);
  await bucket.updateJson('big', () => ({ double: 2 ** 62 }));
  expect(await bucket.getJson('big')).toEqual({ double: 2 ** 62 });
  expect(await bucket.getJson('big', { bigint: true })).toEqual({ double: BigInt(String(2 ** 62)) });
});

test('a set takes more members than one request does', async () => {
  const bucket = client.bucket('set');
  const members = times(1100, (i) => `m${i}`).sort();
  await bucket.addMembers('tags', new Set([...members, 'é +']));
  expect(await bucket.hasMember('tags', 'é +')).toBe(true);
  await bucket.removeMembers('tags', ['é +']);
  expect(await bucket.hasMember('tags', 'é +')).toBe(false);
  expect(await bucket.members('tags').toArray()).toEqual(members);
  await expect(bucket.addMembers('none', [...members, 'z'.repeat(9000)])).rejects.toMatchObject({
    name: 'NotAppliedError',
  });
  expect(await bucket.members('none').toArray()).toEqual([]);
});

test('concurrent calls create a bucket once, and never change it', async () => {
  await Promise.all(times(3, () => client.createBucket('created', { conflict: 'lww' })));
  await expect(client.createBucket('created', { ttl: 5 })).rejects.toMatchObject(notApplied('bucket_exists'));
});
