// Stored bytes, and the text and base64 forms that the API gives them in.

import type { KeyName } from '../api/types';

export type Bytes = Uint8Array<ArrayBuffer>;

export const utf8 = (text: string): Bytes => new TextEncoder().encode(text);
export const fromBase64 = (text: string): Bytes => Uint8Array.from(atob(text), (c) => c.charCodeAt(0));

/** One character per byte, which is how fetch takes a header value. */
export const byteString = (bytes: Uint8Array): string => Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
export const toBase64 = (bytes: Uint8Array): string => btoa(byteString(bytes));

/** The bytes of a field that comes as text, or as base64 if it is not UTF-8. */
export const bytesOf = (text?: string, base64?: string): Bytes => (base64 === undefined ? utf8(text ?? '') : fromBase64(base64));
export const keyBytes = ({ key, key_base64 }: KeyName): Bytes => bytesOf(key, key_base64);

/** The text that encodes to exactly these bytes; null if there is none. */
export function exactText(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** A key for display, with invisible characters spelled out so that different keys look different. */
export function keyText({ key, key_base64 }: Omit<KeyName, 'bucket'>): string {
  if (key === undefined) return `(base64) ${key_base64}`;
  return key.replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff]|^ +| +$/gu, (hidden) => [...hidden].map((c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`).join(''));
}

export type Meta = [name: string, value: Bytes][];

/** Decodes `meta_base64`: names and values, each after its size as a varint. */
export function decodeMeta(bytes: Bytes): Meta {
  let at = 0;
  const sized = () => {
    let size = 0;
    for (let unit = 1; at < bytes.length; unit *= 128) {
      size += (bytes[at] & 127) * unit;
      if (bytes[at++] < 128) break;
    }
    return bytes.slice(at, (at += size));
  };
  const meta: Meta = [];
  while (at < bytes.length) meta.push([new TextDecoder().decode(sized()), sized()]);
  return meta;
}

export function encodeMeta(meta: Meta): Bytes {
  const out: number[] = [];
  for (const part of meta.flatMap(([name, value]) => [utf8(name), value])) {
    let size = part.length;
    for (; size >= 128; size >>= 7) out.push((size & 127) | 128);
    out.push(size);
    for (const byte of part) out.push(byte);
  }
  return Uint8Array.from(out);
}
