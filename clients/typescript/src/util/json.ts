// JSON encoding of users' values and of request bodies.

export type Scalar = string | number | bigint | boolean | null;

export const JSON_TYPE = 'application/json';

/** Like JSON.stringify, but rejects the values that it would silently turn into `null` or `{}`. */
export function encodeJson(value: unknown): string {
  const text = JSON.stringify(value, (_, each: unknown) => {
    const notFinite = typeof each === 'number' && !Number.isFinite(each);
    if (notFinite || each instanceof Map || each instanceof Set || each instanceof Promise) {
      throw new TypeError(`${String(each)} cannot be encoded as JSON`);
    }
    return each;
  });
  if (text === undefined) throw new TypeError(`${typeof value} cannot be encoded as JSON`);
  return text;
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]';
}

/** Encodes a request body. A bigint becomes an exact number, and undefined fields are left out. */
export function encodeBody(value: unknown): string {
  if (typeof value === 'bigint') return String(value);
  if (Array.isArray(value)) return `[${value.map(encodeBody).join()}]`;
  if (!isPlainObject(value)) return encodeJson(value);
  const fields = Object.entries(value).filter(([, each]) => each !== undefined);
  return `{${fields.map(([name, each]) => `${JSON.stringify(name)}:${encodeBody(each)}`).join()}}`;
}

/** JSON text is not parsed, so its numbers stay exact. */
export function encodePatch(patch: object | string): string {
  if (typeof patch === 'string') return patch;
  if (!isPlainObject(patch)) throw new TypeError('a patch is an object or its JSON text');
  return encodeJson(patch);
}

/** The path of a nested field whose names may contain any character, such as names that users chose. */
export function fieldPath(...names: string[]): string {
  // In an index, a leading "-" means descending.
  return names
    .map((name) => name.replace(/[\\.]/g, '\\$&'))
    .join('.')
    .replace(/^-/, '\\-');
}
