import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const read = (path: string) => readFileSync(path, 'utf8');
const own = JSON.parse(read('package.json'));

test("the package has the server's version", () => {
  expect(read('../../meson.build')).toContain(`version: '${own.version}'`);
});

test("the manifest at the repository's root describes the same package", () => {
  const root = JSON.parse(read('../../package.json').replaceAll('clients/typescript/', ''));
  const forDevelopment = { '//': null, scripts: null, devDependencies: null, overrides: null };
  expect({ ...root, ...forDevelopment }).toEqual({ ...own, ...forDevelopment });
  expect(own).toMatchObject({ scripts: root.scripts, devDependencies: root.devDependencies });
});
