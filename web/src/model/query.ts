// Turns the query form into a request, and reads its response. Conditions and documents stay JSON text, because a
// JavaScript number would round them.

import { tokenPattern } from './document';

/** The members of a request that name a path to total or group by. */
export const aggregates = ['sum', 'min', 'max', 'group_by'] as const;
export type AggregatePaths = Partial<Record<(typeof aggregates)[number], string>>;

/** Each is undefined unless it is set. */
export function aggregatePaths(from: AggregatePaths): AggregatePaths {
  return Object.fromEntries(aggregates.map((name) => [name, from[name]?.trim() || undefined]));
}

export interface QueryForm extends AggregatePaths {
  /** Empty: a filtered key scan. */
  index: string;
  /** A JSON object, or empty. */
  where: string;
  prefix: string;
  /** Comma-separated paths; empty for whole documents. */
  fields: string;
  reverse: boolean;
}

/** Splits a list of paths at its commas. "\," is a comma in a name; other escapes are left for the node. */
export function pathsOf(text: string): string[] {
  const paths = text.match(/(?:\\.?|[^\\,])+/g) ?? [];
  return paths.map((path) => path.trim().replace(/\\./g, (escape) => (escape === '\\,' ? ',' : escape))).filter(Boolean);
}

/** The request body, with the fields of `more` added. Throws if `where` is not a JSON object. */
export function queryBody({ where, prefix, fields, reverse, ...totaled }: QueryForm, more: { count?: true; limit?: number; cursor?: string } = {}): string {
  const conditions = where.trim() || '{}';
  try {
    JSON.parse(conditions); // Checks the syntax only.
  } catch (error) {
    throw new Error(`The conditions are not valid JSON: ${(error as Error).message}`, { cause: error });
  }
  if (conditions[0] !== '{') throw new Error('The conditions must be a JSON object, such as {"customer": "ann"}.');
  const paths = pathsOf(fields);
  const listing = more.count ? aggregatePaths(totaled) : { fields: paths.length ? paths : undefined, reverse: reverse || undefined };
  const rest = JSON.stringify({ prefix: prefix || undefined, ...listing, ...more }).slice(1);
  return `{"where":${conditions.match(tokenPattern)!.join('')}${rest === '}' ? '' : ','}${rest}`;
}

/** The text of each item's `document` in the response to a query. */
export function documentTexts(response: string): string[] {
  const itemDepth = 3; // The response, its items, one item.
  const tokens = response.match(tokenPattern) ?? [];
  const texts: string[] = [];
  let depth = 0;
  let start = -1;
  tokens.forEach((token, at) => {
    if (token === '{' && depth === itemDepth && tokens[at - 2] === '"document"') start = at;
    if (token === '{' || token === '[') ++depth;
    if ((token === '}' || token === ']') && --depth === itemDepth && start >= 0) {
      texts.push(tokens.slice(start, at + 1).join(''));
      start = -1;
    }
  });
  return texts;
}
