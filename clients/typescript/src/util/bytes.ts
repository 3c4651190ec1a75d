// Conversions between text, bytes and their encodings.

/** Text is stored as UTF-8. */
export type Data = string | Uint8Array;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const ARGUMENTS_MAX = 8192;

/** Returns a copy, so that a retry sends the same bytes even if the caller reuses its buffer. */
export function toBytes(data: Data): Uint8Array {
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength).slice();
  if (typeof data !== 'string') {
    throw new TypeError(`expected a string or a Uint8Array, not ${typeof data}; putJson stores other values`);
  }
  // TextEncoder would replace it, and two different keys could become one.
  if (/\p{Surrogate}/u.test(data)) throw new TypeError('a string with an unpaired surrogate has no UTF-8 encoding');
  return encoder.encode(data);
}

export function keyBytes(key: Data): Uint8Array {
  const bytes = toBytes(key);
  if (bytes.length === 0) throw new RangeError('a key must not be empty');
  return bytes;
}

/** Bytes that are not UTF-8 become U+FFFD. */
export function toText(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** One character for each byte, which is how fetch represents the value of a header. */
export function toByteString(data: Data): string {
  if (typeof data === 'string' && /^[ -~]*$/.test(data)) return data;
  const bytes = data instanceof Uint8Array ? data : toBytes(data);
  let text = '';
  for (let start = 0; start < bytes.length; start += ARGUMENTS_MAX) {
    text += Reflect.apply(String.fromCharCode, null, bytes.subarray(start, start + ARGUMENTS_MAX));
  }
  return text;
}

export function fromByteString(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

export function toBase64(data: Data): string {
  return (data instanceof Uint8Array ? data : toBytes(data)).toBase64();
}

/** The bytes of a JSON field that the API sends as either NAME or NAME_base64. */
export function fieldBytes(text: string | undefined, base64: string | undefined): Uint8Array {
  return base64 === undefined ? encoder.encode(text ?? '') : Uint8Array.fromBase64(base64);
}

export function percentEncode(data: Data): string {
  return toByteString(data).replace(/[^\w.~-]/g, (byte) => `%${fromByteString(byte).toHex().toUpperCase()}`);
}
