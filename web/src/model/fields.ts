// The top-level fields of JSON objects as the cells of a table. Values stay text, so that numbers keep their digits.

import { keyText } from './bytes';
import { tokenPattern } from './document';

const cell_max = 300;

/** The JSON text of each field of a valid JSON object. */
export function fieldTexts(document: string): Map<string, string> {
  const tokens = document.match(tokenPattern) ?? [];
  const fields = new Map<string, string>();
  let depth = 0;
  let name = 1;
  tokens.forEach((token, at) => {
    if (depth === 1 && at > name && (token === ',' || token === '}')) {
      fields.set(JSON.parse(tokens[name]), tokens.slice(name + 2, at).join(''));
      name = at + 1;
    }
    if (token === '{' || token === '[') ++depth;
    if (token === '}' || token === ']') --depth;
  });
  return fields;
}

/** The most frequent first, and otherwise in the order in which they appear. */
export function fieldNames(rows: Map<string, string>[]): string[] {
  const counts = new Map<string, number>();
  for (const row of rows) for (const name of row.keys()) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].sort(([, a], [, b]) => b - a).map(([name]) => name);
}

export const excerpt = (text: string): string => keyText({ key: text.length > cell_max ? `${text.slice(0, cell_max)}…` : text });

/** A string keeps its quotes only if it could be taken for another value, or for an absent one. */
export function cellText(json: string): string {
  const text: string = json.startsWith('"') ? JSON.parse(json) : json;
  return excerpt(/^(|true|false|null|-?\d+(\.\d+)?([eE][-+]?\d+)?)$|^["[{]/.test(text) ? json : text);
}
