// Who uses the page. The token stays in this tab's session storage and travels only in a header.

import { signal } from '@preact/signals';
import type { KeyName } from './api/types';
import { byteString, bytesOf, keyBytes } from './model/bytes';
import { grantsFor, unrestricted, type Identity, type Verb } from './model/permissions';

const item = 'ouro-token';

/** Session storage throws if the browser's settings forbid it. */
function stored(): string {
  try {
    return sessionStorage.getItem(item) ?? '';
  } catch {
    return '';
  }
}

export const token = stored();
export const identity = signal<Identity>(unrestricted);
/** `asked`: the sign-in form is shown, because a node requires it or the user chose it. */
export const session = signal<'unknown' | 'open' | 'asked'>('unknown');

/** Reloads the page, so that nothing fetched for one user is shown to the next. An empty token signs out. */
export function continueWith(next: string): void {
  if (next) sessionStorage.setItem(item, next);
  else sessionStorage.removeItem(item);
  location.reload();
}

/** Whether the user has `verb` for at least some keys of `bucket`, or anywhere if no bucket is named. */
export const may = (verb: Verb, bucket?: string): boolean => grantsFor(identity.value, verb, bucket).length > 0;

export function mayKey(verb: Verb, name: KeyName): boolean {
  const key = byteString(keyBytes(name));
  return grantsFor(identity.value, verb, name.bucket).some(({ prefix, prefix_base64 }) => key.startsWith(byteString(bytesOf(prefix, prefix_base64))));
}
