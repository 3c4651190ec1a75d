// The part of undici that the package contains: see scripts/finish-build.mjs. undici's main module is avoided, because
// loading it sets the dispatcher of the application's fetch.

import type { Client } from 'undici';

/** `--jitless` removes WebAssembly, and `ulimit -v` can deny the 10 GiB of address space that a memory reserves. */
function canRunWebAssembly(): boolean {
  try {
    new WebAssembly.Memory({ initial: 1 });
    return true;
  } catch {
    return false;
  }
}

/**
 * Undefined if its parser cannot run, because loading undici would then end the process.
 * @internal
 */
export const UndiciClient = canRunWebAssembly()
  ? // eslint-disable-next-line @typescript-eslint/no-require-imports
    (require('undici/lib/dispatcher/client.js') as typeof Client)
  : undefined;
