// The indexes of a bucket above its query form, as far as the bucket and the user's roles allow them.

import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { bucketPath } from '../../api/client';
import type { Index } from '../../api/indexes';
import { useAsked } from '../../parts/asked';
import { may, mayKey } from '../../session';
import { Indexes } from './Indexes';
import { Query } from './Query';

export function Search({ bucket, strong, prefix }: { bucket: string; strong: boolean; prefix: string }): JSX.Element {
  const queries = may('list', bucket) && may('read', bucket);
  const indexed = queries || may('bucket_admin', bucket);
  const [building, setBuilding] = useState(false);
  const indexes = useAsked<{ indexes: Index[] }>(indexed ? bucketPath('/v1/indexes', bucket) : null, building ? 1000 : 10_000);
  useEffect(() => setBuilding(!!indexes.data?.indexes.some(({ state }) => state === 'building')), [indexes.data]);
  // An index without a delimiter needs grants on all of its keys, and only those cover its prefix as a key.
  const covers = (key = '') => mayKey('list', { bucket, key }) && mayKey('read', { bucket, key });
  const usable = indexes.data?.indexes.filter((index) => index.state !== 'failed' && (index.delimiter || covers(index.prefix))) ?? [];
  return (
    <>
      {indexed && <Indexes bucket={bucket} strong={strong} indexes={indexes} />}
      {queries && <Query bucket={bucket} indexes={usable} prefix={prefix} />}
    </>
  );
}
