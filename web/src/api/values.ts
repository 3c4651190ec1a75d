// Reading and writing one key.

import { keyPath, problemOf, send } from './client';
import type { Sibling } from './types';

export interface Version {
  etag: string;
  type: string;
  modified: string;
  bytes: Uint8Array<ArrayBuffer>;
  /** Of the whole value; more than `bytes` when that is only its beginning. */
  size: number;
}

export interface Found {
  versions: Version[];
  /** Sent with a write, it says what that replaces. */
  context: string;
  replicas: string;
}

export const shown_max = 64 * 1024;

/** At most `max` bytes; the rest is not fetched. */
async function beginning(response: Response, max: number): Promise<Uint8Array<ArrayBuffer>> {
  const reader = response.body?.getReader();
  const parts: Uint8Array[] = [];
  for (let size = 0; reader && size < max; ) {
    const { done, value } = await reader.read();
    if (done) break;
    parts.push(value);
    size += value.length;
  }
  await reader?.cancel();
  return new Uint8Array(await new Blob(parts as BlobPart[]).slice(0, max).arrayBuffer());
}

function versionOf({ value, value_base64 = '', etag, content_type, last_modified }: Sibling): Version {
  const bytes = value === undefined ? Uint8Array.from(atob(value_base64), (c) => c.charCodeAt(0)) : new TextEncoder().encode(value);
  return { etag, type: content_type, modified: last_modified, bytes, size: bytes.length };
}

/** No versions: the key does not exist. `max`: how much of a value is wanted. */
export async function read(bucket: string, key: string, max = shown_max): Promise<Found> {
  const response = await send(keyPath('/v1/kv', bucket, key));
  const field = (name: string) => response.headers.get(name) ?? '';
  const rest = { context: field('Ouro-Context'), replicas: field('Ouro-Replicas') };
  if (response.status === 404) return { versions: [], ...rest };
  if (response.status === 300) {
    const { values } = (await response.json()) as { values: Sibling[] };
    return { versions: values.map(versionOf), ...rest };
  }
  if (!response.ok) throw await problemOf(response);
  const bytes = await beginning(response, max);
  const size = Number(field('Content-Length')) || bytes.length;
  return { versions: [{ etag: field('ETag').replaceAll('"', ''), type: field('Content-Type'), modified: field('Last-Modified'), bytes, size }], ...rest };
}

export async function write(bucket: string, key: string, body: BodyInit | null, type: string, context: string): Promise<void> {
  const headers: Record<string, string> = body === null ? {} : { 'Content-Type': type };
  if (context) headers['Ouro-Context'] = context;
  const response = await send(keyPath('/v1/kv', bucket, key), { method: body === null ? 'DELETE' : 'PUT', headers, body });
  if (!response.ok) throw await problemOf(response);
}
