// The amount that is added to a counter.

/** `text` as the API takes it; null unless it is a signed 64-bit integer. */
export function amountOf(text: string): string | null {
  if (!/^[+-]?\d{1,40}$/.test(text.trim())) return null;
  const amount = BigInt(text);
  return BigInt.asIntN(64, amount) === amount ? String(amount) : null;
}
