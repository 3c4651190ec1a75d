import { readFileSync, statSync } from 'node:fs';

const FILE_BYTES_MAX = 1 << 20;

/** Reads a file with credentials. A pipe is rejected, because reading it would block the event loop. */
export function readSmallFile(path: string): string {
  const status = statSync(path);
  if (!status.isFile() || status.size > FILE_BYTES_MAX) {
    throw new TypeError(`${path} must be a regular file of at most 1 MiB`);
  }
  const text = readFileSync(path, 'utf8');
  if (!text.trim()) throw new TypeError(`${path} is empty`);
  return text;
}
