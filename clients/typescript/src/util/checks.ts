// Checks of arguments, for mistakes that types do not catch or that JavaScript callers can make.

import { isPlainObject } from './json.js';

/** Rejects unknown options, because an ignored condition or TTL would change the meaning of a call. */
export function checkOptions(options: object, known: readonly string[]): void {
  if (!isPlainObject(options)) throw new TypeError('options must be an object');
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new TypeError(`unknown option "${unknown}": use ${known.join(', ')}`);
}

export function checkRange(name: string, value: number, min: number, max = Infinity): number {
  if (typeof value === 'number' && value >= min && value <= max) return value;
  throw new RangeError(`${name} must be a number from ${min} to ${max}, not ${value}`);
}

export function checkInteger<T extends number | bigint>(name: string, value: T): T {
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) return value;
  throw new RangeError(`${name} must be an exact integer, not ${value}`);
}

export function checkNotEmpty(name: string, value: string | undefined): string {
  if (typeof value === 'string' && value !== '') return value;
  throw new TypeError(`${name} must be a string that is not empty`);
}
