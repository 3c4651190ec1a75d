// The start of a value as one line, for lists of keys.

import { keyText } from '../model/bytes';
import { isText } from '../model/value';
import { keyPath, problemOf, send } from './client';
import { readMembers, typedPath } from './typed';
import type { KeyName } from './types';
import { beginning } from './values';

const bytes_max = 200;
const members_max = 8;

const oneLine = (text: string, more: boolean) => keyText({ key: text.replace(/\s+/g, ' ').trim() }) + (more ? '…' : '');

/** `size` is the one in the listing; a set has none. Only the first bytes or members are transferred. */
export async function readPreview(name: KeyName, size: number | undefined): Promise<string> {
  if (size === 0) return '(empty)';
  if (size === undefined) {
    const { members, more } = await readMembers(typedPath(name, { limit: String(members_max) }));
    const text = members.join(', ');
    return oneLine(text.slice(0, bytes_max), more || text.length > bytes_max);
  }
  const response = await send(keyPath('/v1/kv', name), { headers: { Range: `bytes=0-${bytes_max - 1}` } });
  if (!response.ok) throw await problemOf(response);
  const bytes = await beginning(response, bytes_max);
  // Streaming drops a character that the range has cut in two.
  return isText(bytes) ? oneLine(new TextDecoder().decode(bytes, { stream: true }), size > bytes_max) : '(binary)';
}
