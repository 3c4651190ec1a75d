// What a value looks like to people. Bytes are shown, never run.

import { exactText } from './bytes';

export type Look = 'text' | 'json' | 'hex' | 'image';

export function isText(bytes: Uint8Array): boolean {
  try {
    return !new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true }).includes('\0');
  } catch {
    return false;
  }
}

/** The first look that fits the type and the bytes. */
export function lookOf(type: string, bytes: Uint8Array): Look {
  if (/^image\/(png|jpeg|gif|webp|avif)/.test(type)) return 'image';
  if (!isText(bytes)) return 'hex';
  return /json/.test(type) ? 'json' : 'text';
}

export function hex(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = [...bytes.subarray(at, at + 16)];
    const digits = row.map((byte) => byte.toString(16).padStart(2, '0')).join(' ').padEnd(47);
    const text = row.map((byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·')).join('');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${digits}  ${text}`);
  }
  return lines.join('\n');
}

/** Indented, or as it is when it is no JSON (or only the beginning of some). Only white space changes: parsing and
 * printing would round large numbers, reorder fields and drop repeated ones. */
export function indented(text: string): string {
  const depth_max = 40;
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(Math.min(depth, depth_max))}`;
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[{[]\s*[}\]]|[{}[\],:]|\s+/g, (token) => {
    if (token[0] === '"') return token;
    if (token === '{' || token === '[') return (++depth, token + newLine());
    if (token === '}' || token === ']') return (--depth, newLine() + token);
    return token === ',' ? `,${newLine()}` : token === ':' ? ': ' : token.replace(/\s/g, '');
  });
}

export interface EditableText {
  /** With line feeds only, as a text area holds it. */
  text: string;
  lineEnd: '\n' | '\r\n';
}

/** Null if a text area could not give the same bytes back: they are not text, or their line endings are mixed. */
export function editableText(bytes: Uint8Array): EditableText | null {
  const exact = exactText(bytes);
  if (exact === null || exact.includes('\0')) return null;
  const lineEnd = exact.includes('\r') ? '\r\n' : '\n';
  const text = exact.replace(/\r\n?/g, '\n');
  return text.replaceAll('\n', lineEnd) === exact ? { text, lineEnd } : null;
}

/** The lines of `text`, and which of them some other text does not have. */
export function differing(text: string, others: string[]): { line: string; own: boolean }[] {
  const sets = others.map((other) => new Set(other.split('\n')));
  return text.split('\n').map((line) => ({ line, own: sets.some((set) => !set.has(line)) }));
}
