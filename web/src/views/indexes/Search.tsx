// The query form of a bucket, with the indexes that the user's roles allow.

import type { JSX } from 'preact';
import { bucketPath } from '../../api/client';
import type { Index } from '../../api/indexes';
import { useAsked } from '../../parts/asked';
import { mayKey } from '../../session';
import { Query } from './Query';

export function Search({ bucket, prefix }: { bucket: string; prefix: string }): JSX.Element {
  const indexes = useAsked<{ indexes: Index[] }>(bucketPath('/v1/indexes', bucket), 10_000);
  // An index without a delimiter needs grants on all of its keys, and only those cover its prefix as a key.
  const covers = (key = '') => mayKey('list', { bucket, key }) && mayKey('read', { bucket, key });
  const usable = indexes.data?.indexes.filter((index) => index.state !== 'failed' && (index.delimiter || covers(index.prefix))) ?? [];
  return <Query bucket={bucket} indexes={usable} prefix={prefix} />;
}
