// JSON encoding and decoding of users' values and of request bodies.

export type Scalar = string | number | bigint | boolean | null;

export const JSON_TYPE = 'application/json';

export interface JsonOptions {
  /** Return integers beyond 2^53 as bigints, instead of rounding them. */
  bigint?: boolean;
}

let randomTag: { prefix: string; pattern: RegExp } | undefined;

/**
 * A bigint passes through JSON.parse and JSON.stringify as a string with this prefix, which no input can predict. It is
 * drawn on first use, because workerd has no randomness while modules load.
 */
function bigintTag(): { prefix: string; pattern: RegExp } {
  if (randomTag) return randomTag;
  const prefix = `bigint${crypto.getRandomValues(new Uint32Array(4)).join('_')}:`;
  return (randomTag = { prefix, pattern: new RegExp(`"${prefix}(-?\\d+)"`, 'g') });
}

/** Replaces each integer beyond 2^53 in JSON text. */
function replaceLargeIntegers(text: string, replace: (literal: string) => string): string {
  if (!/\d{16}/.test(text)) return text;
  let inString = false;
  return text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') inString = !inString;
    return !inString && /^-?[1-9]\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? replace(token) : token;
  });
}

export function parseJson<T>(text: string, { bigint }: JsonOptions = {}): T {
  const rounded: T = JSON.parse(text); // also keeps the tag out of syntax errors
  const tagged = bigint ? replaceLargeIntegers(text, (literal) => `"${bigintTag().prefix}${literal}"`) : text;
  if (tagged === text) return rounded;
  const { prefix } = bigintTag();
  return JSON.parse(tagged, (_, each: unknown) =>
    typeof each === 'string' && each.startsWith(prefix) ? BigInt(each.slice(prefix.length)) : each,
  );
}

/** The numbers that parsing the text yields in place of integers that they do not reproduce. */
export function roundedIntegers(text: string): number[] {
  const rounded: number[] = [];
  replaceLargeIntegers(text, (literal) => {
    if (String(Number(literal)) !== literal) rounded.push(Number(literal));
    return literal;
  });
  return rounded;
}

/**
 * Like JSON.stringify, but a bigint becomes an exact number. Rejects the values that would silently become `null` or
 * `{}`, and the numbers in `rounded`.
 */
export function encodeJson(value: unknown, rounded?: ReadonlySet<unknown>): string {
  const text = JSON.stringify(value, function (this: Record<string, unknown>, name, each: unknown) {
    if (typeof this[name] === 'bigint') return `${bigintTag().prefix}${this[name]}`; // even if BigInt has a toJSON
    if (rounded?.has(each)) throw new RangeError('a stored integer would be rounded: use json({ bigint: true })');
    const notFinite = typeof each === 'number' && !Number.isFinite(each);
    if (notFinite || each instanceof Map || each instanceof Set || each instanceof Promise) {
      throw new TypeError(`${String(each)} cannot be encoded as JSON`);
    }
    return each;
  });
  if (text === undefined) throw new TypeError(`${typeof value} cannot be encoded as JSON`);
  return randomTag ? text.replace(randomTag.pattern, '$1') : text;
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
