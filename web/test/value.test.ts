import { expect, it } from 'vitest';
import { splitName, verdictOf } from '../src/views/Locate';
import { differing, hex, indented, lookOf } from '../src/model/value';

const bytes = (text: string) => new TextEncoder().encode(text);

it('a value is shown by its type, unless its bytes say otherwise', () => {
  expect(lookOf('application/json', bytes('{}'))).toBe('json');
  expect(lookOf('text/html', bytes('<script>'))).toBe('text');
  expect(lookOf('text/plain', new Uint8Array([0xff, 0xfe]))).toBe('hex');
  expect(lookOf('image/png', new Uint8Array([137]))).toBe('image');
  expect(lookOf('image/svg+xml', bytes('<svg onload=x>'))).toBe('text');
});

it('a character that was cut in two does not make a text binary', () => {
  expect(lookOf('text/plain', bytes('é').subarray(0, 1))).toBe('text');
});

it('bytes have their place, their digits and their letters', () => {
  expect(hex(bytes('Ouro\n'))).toMatch(/^000000 {2}4f 75 72 6f 0a +Ouro·$/);
});

it('the beginning of JSON is left as it is', () => {
  expect(indented('{"a":1}')).toBe('{\n  "a": 1\n}');
  expect(indented('{"a":')).toBe('{"a":');
});

it('siblings show which lines are their own', () => {
  expect(differing('a\nb', ['a\nc']).map(({ own }) => own)).toEqual([false, true]);
});

it('a key is everything after the first slash', () => {
  expect(splitName('cities/pt/lisbon')).toEqual(['cities', 'pt/lisbon']);
  expect([splitName('cities'), splitName('cities/'), splitName()]).toEqual([null, null, null]);
});

it('a copy that has only what a read does not show any more is not current', () => {
  const value = { dot: 'a', etag: 'a', modified: '', size: 1, content_type: '' };
  const copy = { node: 'n1', role: 'primary' as const, error: '', seen: true };
  expect(verdictOf({ ...copy, live: [value] }, ['a']).text).toBe('current');
  expect(verdictOf({ ...copy, live: [value] }, []).text).toBe('expired');
  expect(verdictOf({ ...copy, live: [{ ...value, deleted: true }] }, []).text).toBe('deleted');
  expect(verdictOf({ ...copy, live: [value, { ...value, etag: 'b' }] }, ['b']).text).toBe('current');
});
