import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { nodes } from './support/helpers.js';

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

test('the package works where require() cannot load ES modules, as in Jest', () => {
  const program = `
    const bucket = new (require('ouro-client').Client)('${nodes[0]}').bucket('strong');
    new (require('ouro-client/express-session').OuroStore)(bucket);
    new (require('ouro-client/keyv').KeyvOuro)(bucket).set('k', 'v').then((done) => console.log(String(done)));`;
  const output = execFileSync(process.execPath, ['--no-experimental-require-module', '-e', program]);
  expect(output.toString()).toBe('true\n');
});
