// Builds command lines that a POSIX shell splits into exactly the given words.

/** Literal text, or text followed by the value of an environment variable. */
export type Word = string | { text: string; variable: string };

/** Pasted control characters act on the terminal, and the others make a line look different from what it does. */
const unprintable = /[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff]/u;

/** zsh expands a word that begins with "=". */
const quoted = (text: string) => (/^(?!=)[\w./:=@%+-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`);

/** Null if a word cannot be pasted safely. */
export function commandLine(words: Word[]): string | null {
  if (words.some((word) => unprintable.test(typeof word === 'string' ? word : word.text))) return null;
  return words.map((word) => (typeof word === 'string' ? quoted(word) : `${quoted(word.text)}"$${word.variable}"`)).join(' ');
}

/** Positional arguments, after "--" if one of them looks like an option. */
export const operands = (...words: string[]): string[] => (words.some((word) => word.startsWith('-')) ? ['--', ...words] : words);
