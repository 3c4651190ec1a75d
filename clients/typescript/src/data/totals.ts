// Adds up the pages of an aggregation exactly. The dashboard uses this file too, so it imports nothing.

const GROUPS_MAX = 1000;
const SUM_DIGITS_MAX = 1000;

/** The strings are JSON scalars, because a JavaScript number would round them. */
export interface ExactTotals {
  readonly count: number;
  readonly sum: string;
  readonly min: string;
  readonly max: string;
}

/** A page or a group in which each number was replaced by an array of its text. */
type Wrapped = Partial<Record<'sum' | 'min' | 'max' | 'value', unknown>> & { count: [string]; groups?: Wrapped[] };

const NONE: ExactTotals = { count: 0, sum: '0', min: 'null', max: 'null' };

/** A number is `units` times ten to the power of `exponent`. Its first digit has the place `top`. */
function decimalOf(text: string): { units: bigint; exponent: bigint; top: bigint } {
  const [mantissa = '', power = '0'] = text.split(/e/i);
  const [whole = '', fraction = ''] = mantissa.split('.');
  const units = BigInt(whole + fraction);
  const exponent = BigInt(power) - BigInt(fraction.length);
  return { units, exponent, top: exponent + BigInt(String(units).replace('-', '').length) };
}

function decimalText(units: bigint, exponent: bigint): string {
  if (units === 0n) return '0';
  for (; units % 10n === 0n; units /= 10n) ++exponent;
  const [sign, digits] = units < 0n ? ['-', String(-units)] : ['', String(units)];
  if (digits.length > SUM_DIGITS_MAX) throw tooManyDigits();
  const places = Number(-exponent);
  if (places < -38 || places > digits.length + 38) return `${units}e${exponent}`;
  if (places <= 0) return sign + digits + '0'.repeat(-places);
  const padded = digits.padStart(places + 1, '0');
  return `${sign}${padded.slice(0, -places)}.${padded.slice(-places)}`;
}

const tooManyDigits = () => new RangeError(`the exact sum has more than ${SUM_DIGITS_MAX} digits`);

/** The units of both numbers at a common exponent, and that exponent. */
function aligned(a: string, b: string): [bigint, bigint, bigint] {
  const [x, y] = [decimalOf(a), decimalOf(b)];
  if (Math.abs(Number(x.top - y.top)) > 2 * SUM_DIGITS_MAX) throw tooManyDigits();
  const exponent = x.exponent < y.exponent ? x.exponent : y.exponent;
  return [x.units * 10n ** (x.exponent - exponent), y.units * 10n ** (y.exponent - exponent), exponent];
}

function addNumbers(a: string, b: string): string {
  if (a === '0' || b === '0') return a === '0' ? b : a;
  const [x, y, exponent] = aligned(a, b);
  return decimalText(x + y, exponent);
}

function compareNumbers(a: string, b: string): number {
  const [x, y] = [decimalOf(a), decimalOf(b)];
  if (x.units * y.units <= 0n) return Number(x.units - y.units);
  if (x.top !== y.top) return Number((x.top - y.top) * x.units);
  const [left, right] = aligned(a, b);
  return Number(left - right);
}

/** The order of an index: null, false, true, numbers, and strings by their UTF-8. */
function compareScalars(a: string, b: string): number {
  const rank = (text: string) => ({ n: 0, f: 1, t: 2, '"': 4 })[text.charAt(0)] ?? 3;
  if (a === b || rank(a) !== rank(b)) return rank(a) - rank(b);
  if (!a.startsWith('"')) return compareNumbers(a, b);
  const bytesOf = (text: string) => new TextEncoder().encode(JSON.parse(text));
  const [x, y] = [bytesOf(a), bytesOf(b)];
  const at = x.findIndex((byte, i) => byte !== y[i]);
  return at < 0 ? x.length - y.length : (x[at] ?? -1) - (y[at] ?? -1);
}

const textOf = (scalar: unknown): string => (Array.isArray(scalar) ? scalar[0] : JSON.stringify(scalar ?? null));

function added(totals: ExactTotals, part: Wrapped): ExactTotals {
  const [min, max] = [textOf(part.min), textOf(part.max)];
  const isLower = min !== 'null' && (totals.min === 'null' || compareScalars(min, totals.min) < 0);
  return {
    count: totals.count + Number(part.count[0]),
    sum: addNumbers(totals.sum, textOf(part.sum ?? 0)),
    min: isLower ? min : totals.min,
    max: compareScalars(max, totals.max) > 0 ? max : totals.max,
  };
}

export class PageTotals {
  overall = NONE;
  /** Nodes write equal numbers alike, so the text identifies a group. */
  readonly #groups = new Map<string, ExactTotals>();

  /** Takes the body of a response. Throws a RangeError for too many groups or digits. */
  add(body: string): void {
    const wrap = (token: string) => (token.startsWith('"') ? token : `["${token}"]`);
    const page: Wrapped = JSON.parse(body.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, wrap));
    this.overall = added(this.overall, page);
    for (const group of page.groups ?? []) {
      const value = textOf(group.value);
      this.#groups.set(value, added(this.#groups.get(value) ?? NONE, group));
    }
    if (this.#groups.size > GROUPS_MAX) throw new RangeError(`the query has more than ${GROUPS_MAX} groups`);
  }

  /** Ascending by value. */
  groups(): (ExactTotals & { readonly value: string })[] {
    const groups = [...this.#groups].map(([value, totals]) => ({ value, ...totals }));
    return groups.sort((a, b) => compareScalars(a.value, b.value));
  }
}
