// JSON encoding and decoding of users' values and of request bodies.

export type Scalar = string | number | bigint | boolean | null;

export const JSON_TYPE = 'application/json';

export interface JsonOptions {
  /**
   * Which integers are returned as bigints. By default, those that a number would round. With `true`, all beyond 2^53.
   * With `false`, none.
   */
  bigint?: boolean;
}

/** The access to source text of ECMAScript 2026. */
interface SourceJson {
  parse<T>(text: string, reviver: (name: string, each: unknown, context: { source?: string }) => unknown): T;
  rawJSON(text: string): unknown;
}
const sourceJson = JSON as unknown as SourceJson;

export function parseJson<T>(text: string, { bigint }: JsonOptions = {}): T {
  if (bigint === false || !/\d{16}/.test(text)) return JSON.parse(text);
  return sourceJson.parse(text, (_, each, { source = '' }) => {
    if (Number.isSafeInteger(each) || !/^-?\d+$/.test(source)) return each;
    return bigint || String(each) !== source ? BigInt(source) : each;
  });
}

/** Like JSON.stringify, but a bigint becomes an exact number. Rejects the values that would become `null` or `{}`. */
export function encodeJson(value: unknown): string {
  const text = JSON.stringify(value, function (this: Record<string, unknown>, name, each: unknown) {
    const original = this[name]; // even if BigInt has a toJSON
    if (typeof original === 'bigint') return sourceJson.rawJSON(String(original));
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
