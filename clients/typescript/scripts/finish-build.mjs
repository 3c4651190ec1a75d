// Completes dist/ after tsc: marks the CommonJS build, and compiles undici's Client into both builds.
//
// As an ordinary dependency, undici would break applications that are bundled as ES modules, because it loads the
// modules of Node.js with require().
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { fileURLToPath, URL } from 'node:url';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('..', import.meta.url));
const require = createRequire(import.meta.url);
const license = readFileSync(require.resolve('undici/LICENSE'), 'utf8');

/**
 * Turns require() of a built-in module into an import. That takes two modules: an ES module that imports it, and a
 * CommonJS module that unwraps the default export, which may be a function.
 * @type {import('esbuild').Plugin}
 */
const importBuiltins = {
  name: 'import-builtins',
  setup(bundler) {
    bundler.onResolve({ filter: /^[^.]/ }, ({ path, kind, namespace }) => {
      if (kind !== 'require-call' || !isBuiltin(path)) return undefined;
      return { path, namespace: namespace === 'unwrap' ? 'import' : 'unwrap' };
    });
    bundler.onLoad({ filter: /./, namespace: 'unwrap' }, ({ path }) => ({
      contents: `module.exports = require('${path}').default;`,
    }));
    bundler.onLoad({ filter: /./, namespace: 'import' }, ({ path }) => ({
      contents: `import builtin from '${path}'; export default builtin;`,
    }));
  },
};

/** @type {import('esbuild').BuildOptions} */
const options = {
  absWorkingDir: root,
  entryPoints: ['./src/node/undici.ts'],
  inject: ['./scripts/real-timers.mjs'],
  bundle: true,
  // Leaves out undici's optional second parser, which acceptContinue() does not know.
  define: { esbuildDetection: '"bundled"' },
  platform: 'node',
  banner: { js: `/*! undici ${require('undici/package.json').version}\n\n${license}*/` },
};

await build({ ...options, format: 'esm', outdir: 'dist/node', plugins: [importBuiltins] });
await build({ ...options, format: 'cjs', outdir: 'dist/cjs/node' });
writeFileSync(`${root}dist/cjs/package.json`, JSON.stringify({ type: 'commonjs' }));
