import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { commandLine, operands, type Word } from '../src/model/shell';

/** The arguments that a program receives when a shell runs the line. */
function received(shell: string, words: Word[]): string[] {
  const line = commandLine(['printf', '%s\\0', ...words])!;
  return execFileSync(shell, ['-c', line], { encoding: 'utf8', env: { ...process.env, OURO_TOKEN: 'a b*' } }).split('\0').slice(0, -1);
}

const printable = Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i));
const pairs = printable.flatMap((first) => printable.map((second) => first + second));
const awkward = ['', 'n2;echo${IFS}x', '$(echo x)', '`echo x`', "it's", "'\\''", '{a,b}', '~root', '/*', 'a b', 'größe', '日本'];

it.each(['sh', 'bash'])('%s passes every word on unchanged', (shell) => {
  const words = [...printable, ...pairs, ...awkward];
  expect(received(shell, words)).toEqual(words);
});

it('a variable is expanded within its word', () => {
  expect(received('sh', [{ text: 'Bearer $x ', variable: 'OURO_TOKEN' }])).toEqual(['Bearer $x a b*']);
});

it('plain words are not quoted', () => {
  expect(commandLine(['ouro', 'get', 'a/b.c', '=x'])).toBe("ouro get a/b.c '=x'");
});

it.each(['a\nb', '\0', '\x1b[201~', '\u202e'])('there is no command with the word %j', (word) => {
  expect(commandLine(['ouro', word])).toBeNull();
});

it('operands cannot be taken for options', () => {
  expect([operands('b', 'k'), operands('b', '--help')]).toEqual([['b', 'k'], ['--', 'b', '--help']]);
});
