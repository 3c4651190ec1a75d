// The part of undici that the package contains: see scripts/finish-build.mjs. undici's main module is avoided, because
// loading it sets the dispatcher of the application's fetch.

import type { Client } from 'undici';
// @ts-expect-error Only the main module has type declarations.
import UntypedClient from 'undici/lib/dispatcher/client.js';

/** @internal */
export type HttpClient = Pick<Client, 'dispatch'>;
/** @internal */
export const HttpClient: new (origin: string, options: Client.Options) => HttpClient = UntypedClient;
