// The list of buckets, with their kinds and sizes.

import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Bucket, BucketSize, UsedBuckets } from '../../api/types';
import { bytes, count, plural, unknown } from '../../model/format';
import { replicasOf } from '../../model/regions';
import { useAsked, type Asked } from '../../parts/asked';
import { Panel, Refusal, Sign, Table, type Column } from '../../parts/basic';
import { go, href } from '../../router';
import { identity, may } from '../../session';
import { mayWrite } from '../../state';
import { useBucketSizes } from '../bucketSizes';
import { useRing } from '../useRing';

export type BucketList = { defaults: Bucket; buckets: Bucket[] };

export const typeOf = (bucket: Bucket | undefined): string => bucket?.type ?? 'value';

/** Sampled counts keep three digits. The size of a bucket of sets counts their members. */
export function keysText(bucket: Bucket, size: BucketSize | undefined): string {
  if (size?.keys === undefined) return unknown;
  const sign = size.accuracy === 'sampled' || size.partial ? '≈ ' : '';
  const keys = size.accuracy === 'sampled' ? Number(size.keys.toPrecision(3)) : size.keys;
  return sign + (typeOf(bucket) === 'set' ? plural(keys, 'member') : count(keys));
}

// A strong bucket has no scope.
const scopeColumn: Column<Bucket> = { name: 'Scope', cell: (bucket) => bucket.scope ?? unknown };

const bytesText = (size: BucketSize | undefined) => (size?.bytes ? `≈ ${bytes(size.bytes)}` : bytes(size?.bytes));

export function Buckets({ configured: { data, problem } }: { configured: Asked<BucketList> }): JSX.Element {
  const { buckets: written = [], more, partial } = useAsked<UsedBuckets>(may('monitor') ? '/v1/used-buckets' : null, 10_000).data ?? {};
  const granted = identity.value.grants.flatMap(({ bucket }) => (bucket && bucket !== '*' ? [bucket] : []));
  const used = [...new Set([...written.map((bucket) => bucket.name), ...granted])].map((bucket) => ({ name: bucket }));
  const [name, setName] = useState('');
  const list = useRef<HTMLDivElement>(null);
  const sizes = useBucketSizes(list);
  const placement = useRing();
  const open = (event: Event) => {
    event.preventDefault();
    const [bucket, ...key] = name.trim().split('/');
    if (bucket) go('data', { bucket, key: key.join('/') });
  };
  return (
    <Panel title="Buckets" aside={mayWrite.value && may('bucket_admin') && <button type="button" onClick={() => go('data', { new: 'bucket' })}>New bucket</button>}>
      <form class="tools" onSubmit={open}>
        <input aria-label="Open a bucket or key" placeholder="bucket or bucket/key" value={name} onInput={(event) => setName(event.currentTarget.value)} />
        <button>Open</button>
      </form>
      {(more || partial) && <p><Sign mood="warning">This list may be incomplete. Open a bucket by name, or run <code>ouro bucket list</code>.</Sign></p>}
      <div ref={list}>
        {!data ? <Refusal problem={problem} what="bucket listing" /> : (
          <Table
            label="Buckets"
            rows={[...data.buckets, ...used.filter(({ name: other }) => !data.buckets.some((bucket) => bucket.name === other)).map((bucket) => ({ ...data.defaults, ...bucket }))].sort((a, b) => a.name.localeCompare(b.name))}
            id={(bucket) => bucket.name}
            empty="No buckets yet. Writing a key creates its bucket."
            columns={[
              { name: 'Bucket', cell: (bucket) => <a href={href('data', { bucket: bucket.name })} data-bucket={bucket.name}>{bucket.name}</a> },
              { name: 'Keys', number: true, by: ({ name: bucket }) => sizes.get(bucket)?.keys ?? -1, cell: (bucket) => keysText(bucket, sizes.get(bucket.name)) },
              { name: 'Size', number: true, by: ({ name: bucket }) => sizes.get(bucket)?.bytes ?? -1, cell: (bucket) => bytesText(sizes.get(bucket.name)) },
              { name: 'Replicas', number: true, cell: (bucket) => replicasOf(bucket, placement) },
              ...(placement?.regions ? [scopeColumn] : []),
              { name: 'Type', by: typeOf, cell: typeOf },
              { name: 'Conflict', cell: (bucket) => (['value', 'dynamodb'].includes(typeOf(bucket)) ? bucket.conflict ?? unknown : 'merged') },
            ]}
          />
        )}
      </div>
    </Panel>
  );
}
