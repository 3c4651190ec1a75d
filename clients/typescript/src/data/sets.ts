// The members of sets.

import { NotAppliedError } from '../errors.js';
import { decodeJson, required, type Reply } from '../transport/reply.js';
import type { Request } from '../transport/request.js';
import { toBytes, type Data } from '../util/bytes.js';
import { checkOptions } from '../util/checks.js';
import { readRequest, writeRequest } from './keys.js';
import { READ_OPTIONS, type ReadOptions, type WriteOptions } from './options.js';
import { PAGE_OPTIONS, pageOf, Pages, type PageJson, type PageOptions } from './pages.js';
import { sendFenced, type Target } from './target.js';

const PAGE_SIZE = 1000;
const REQUEST_MEMBERS_MAX = 1000;
const REQUEST_BYTES_MAX = (1 << 20) - '{"remove":[]}'.length;

export type Members = readonly string[] | ReadonlySet<string>;

/**
 * The bodies that add or remove the members; they do not depend on the members' order. The longest members come
 * first, so that one over the size limit is rejected before anything has changed.
 */
export function memberPatches(verb: 'add' | 'remove', members: Members): object[] {
  if (typeof members !== 'object') throw new TypeError('members must be an array or a Set: write [member] for one');
  const sorted = [...new Set(members)]
    .sort()
    .map((member) => ({ member, length: toBytes(member).length }))
    .sort((a, b) => b.length - a.length);
  const chunks: string[][] = [];
  let total = 0;
  for (const { member } of sorted) {
    const size = toBytes(JSON.stringify(member)).length + 1;
    let chunk = chunks.at(-1);
    if (!chunk || chunk.length === REQUEST_MEMBERS_MAX || total + size > REQUEST_BYTES_MAX) {
      chunks.push((chunk = []));
      total = 0;
    }
    chunk.push(member);
    total += size;
  }
  return chunks.map((chunk) => ({ [verb]: chunk }));
}

export async function changeMembers(
  target: Target,
  key: Data,
  patches: object[],
  options: WriteOptions,
): Promise<void> {
  const request = writeRequest(target, 'PATCH', key, options);
  const headers = { ...request.headers, 'Ouro-Type': 'set' }; // a document would accept the body as a merge patch
  let { idempotencyKey } = options;
  for (const json of patches) {
    const idempotency = { key: idempotencyKey, shared: patches.length > 1 };
    // Each member records the key, so the requests can share it. Once it has been sent, a failure is an unknown
    // outcome, as it must be after some members have changed.
    idempotencyKey = (await sendFenced(target, { ...request, headers, json, idempotency })).idempotencyKey;
  }
}

/** Keeps a response about a value or a document from being read as one about a set. */
async function readSet({ transport }: Target, request: Request): Promise<Reply> {
  const reply = await transport.send(request);
  if (reply.headers.get('Ouro-Type') === 'set') return reply;
  throw new NotAppliedError({ code: 'wrong_type', detail: 'only a bucket with type=set has members' });
}

export async function hasMember(target: Target, key: Data, member: string, options: ReadOptions): Promise<boolean> {
  checkOptions(options, READ_OPTIONS);
  return (await readSet(target, readRequest(target, key, options, { member: toBytes(member) }))).status !== 404;
}

export function listMembers(target: Target, key: Data, options: PageOptions): Pages<string> {
  checkOptions(options, PAGE_OPTIONS);
  return new Pages(options, PAGE_SIZE, async (cursor, limit) => {
    const reply = await readSet(target, readRequest(target, key, options, { cursor, limit }));
    if (reply.status === 404) return pageOf<string>(reply, { more: false }, []);
    return decodeJson(reply, (json: PageJson & { members: string[] }) => pageOf(reply, json, required(json.members)));
  });
}
