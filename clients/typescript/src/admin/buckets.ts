// Creates a bucket unless it is configured, also while other clients do the same.

import { NotAppliedError } from '../errors.js';
import { decodeJson, required } from '../transport/reply.js';
import { bucketPath, type CallOptions } from '../transport/request.js';
import type { Transport } from '../transport/transport.js';
import { isPlainObject } from '../util/json.js';
import { changeMetadata } from './change.js';

/** The properties have the names and units of the REST API. */
export interface BucketProperties {
  type?: 'value' | 'document' | 'counter' | 'set';
  conflict?: 'siblings' | 'lww' | 'strong';
  watch?: boolean;
  n?: number;
  /** A minimum: the bucket can grow. */
  shards?: number;
  /** The size of a shard at which the bucket doubles its shards; 0 for never. */
  shard_mib?: number;
  /** In seconds. */
  ttl?: number;
  /** In bytes. */
  quota?: number;
  /** How long changes are retained, in seconds. */
  history?: number;
  history_mib?: number;
  old_values?: boolean;
  aws_settings?: 'enforce' | 'record';
  [property: string]: string | number | boolean | Record<string, number> | undefined;
}

const OMITTED_DEFAULTS: BucketProperties = {
  quota: 0,
  history: 0,
  history_mib: 0,
  old_values: false,
  aws_settings: 'enforce',
};

/** Makes objects, such as `regions`, comparable whatever the order of their fields. */
function canonical(value: unknown): string {
  return JSON.stringify(isPlainObject(value) ? Object.entries(value).sort() : value);
}

function satisfies(property: string, present: unknown, wanted: unknown): boolean {
  return property === 'shards' ? Number(present) >= Number(wanted) : canonical(present) === canonical(wanted);
}

export async function readProperties(
  transport: Transport,
  name: string,
  options: CallOptions,
): Promise<BucketProperties> {
  const reply = await transport.send({ method: 'GET', path: bucketPath('buckets', name), options, omitTimeout: true });
  const present: BucketProperties = decodeJson(reply, (json: BucketProperties) => ({
    ...json,
    configured: required(json.configured),
  }));
  if (present.conflict === 'strong') reply.cluster.strongBuckets.add(name);
  return present;
}

export async function createBucket(
  transport: Transport,
  name: string,
  properties: BucketProperties,
  options: CallOptions,
): Promise<void> {
  const path = bucketPath('buckets', name);
  const isConfigured = async () => {
    const present: BucketProperties = { ...OMITTED_DEFAULTS, ...(await readProperties(transport, name, options)) };
    if (!present.configured) return false;
    const others = Object.keys(properties).filter(
      (each) => properties[each] !== undefined && !satisfies(each, present[each], properties[each]),
    );
    if (others.length === 0) return true;
    const detail = `bucket ${name} exists with another value of ${others.join(', ')}`;
    throw new NotAppliedError({ code: 'bucket_exists', detail });
  };
  // A PUT replaces all properties, so none is sent for a bucket that an operator may have tuned.
  if (await isConfigured()) return;
  const holdMs = transport.attemptTimeoutMs(options); // the node waits for the shards' leaders
  await changeMetadata(transport, { method: 'PUT', path, json: properties, options, holdMs }, isConfigured);
  if (properties.conflict === 'strong') transport.cluster.strongBuckets.add(name);
}
