// User metadata in headers: a value is raw UTF-8, and a name is percent-encoded where a header name requires it.

import type { ResponseHeaders } from '../transport/platform.js';
import { fromByteString } from '../util/bytes.js';

const PREFIX = 'ouro-meta-';
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

function decodeName(name: string): string {
  try {
    return name.replace(/(%[89a-f][\da-f])+/gi, decodeURIComponent);
  } catch {
    return name; // not UTF-8, so the percent signs are literal
  }
}

function decodeValue(value: string): string {
  try {
    return strictDecoder.decode(fromByteString(value));
  } catch {
    return value; // Latin-1, which is what a plain fetch sends
  }
}

export function metaToHeaders(meta: Readonly<Record<string, string>>): Record<string, string> {
  const encodeName = (name: string) => name.replace(/\P{ASCII}+/gu, encodeURIComponent);
  return Object.fromEntries(Object.entries(meta).map(([name, value]) => [PREFIX + encodeName(name), value]));
}

/** Undefined if the value has more metadata than fits in the headers of a response. */
export function metaFromHeaders(headers: ResponseHeaders): Record<string, string> | undefined {
  if (headers.get('Ouro-Missing-Meta') !== null) return undefined;
  const names = [...headers.keys()].filter((name) => name.startsWith(PREFIX)).sort();
  return Object.fromEntries(
    names.map((name) => [decodeName(name.slice(PREFIX.length)), decodeValue(headers.get(name)!)]),
  );
}
