// How many of a bucket's changes are retained.

import { CALL_OPTIONS, type CallOptions } from '../data/options.js';
import type { Target } from '../data/target.js';
import { decodeJson, required } from '../transport/reply.js';
import { bucketPath } from '../transport/request.js';
import { checkOptions } from '../util/checks.js';

interface Extent {
  readonly oldest?: Date;
  readonly bytes: number;
  /** Changes were removed early, for lack of space. */
  readonly cutShort: boolean;
}

interface ShardLog {
  readonly shard: number;
  /** The shard that it split from. */
  readonly parent?: number;
  readonly first: number;
  readonly last: number;
}

export interface ShardHistory extends ShardLog, Extent {}

/** An eventual bucket has no shards, and its figures are those of the node that responded. */
export interface History extends Extent {
  readonly shards: readonly ShardHistory[];
}

interface ExtentJson {
  oldest?: string;
  bytes: number;
  short: boolean;
}

function extentOf({ oldest, bytes, short }: ExtentJson): Extent {
  return { oldest: oldest ? new Date(oldest) : undefined, bytes: required(bytes), cutShort: short };
}

function shardOf(json: ShardLog & ExtentJson): ShardHistory {
  const { shard, parent, first, last } = json;
  return { shard, parent, first, last, ...extentOf(json) };
}

export async function readHistory({ transport, bucket }: Target, options: CallOptions): Promise<History> {
  checkOptions(options, CALL_OPTIONS);
  const path = bucketPath('history', bucket);
  const reply = await transport.send({ method: 'GET', path, options, omitTimeout: true });
  return decodeJson(reply, (json: ExtentJson & { shards?: (ShardLog & ExtentJson)[] }) => ({
    ...extentOf(json),
    shards: (json.shards ?? []).map(shardOf),
  }));
}
