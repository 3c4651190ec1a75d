// @vitest-environment node
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';

const page = readFileSync(new URL('../dist/index.html', import.meta.url));

it('the page is small enough for a slow line', () => {
  expect(gzipSync(page, { level: 9 }).length).toBeLessThanOrEqual(120_000);
});

it('the page names no other place, and runs no text', () => {
  const addresses = page.toString().match(/https?:\/\/[\w.:-]+/g) ?? [];
  // Namespaces of XML, what people may type, and addresses of the invented cluster.
  const harmless = /^https?:\/\/(www\.w3\.org|127\.0\.0\.1)/;
  expect(addresses.filter((address) => !harmless.test(address))).toEqual([]);
  expect(page.toString()).not.toMatch(/\beval\(|new Function\(|dangerouslySetInnerHTML: /);
});
