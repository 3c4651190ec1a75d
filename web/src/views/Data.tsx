// Which keys are there?

import { useEffect, useRef, useState } from 'preact/hooks';
import { bucketPath, keyWrites, missedNodes, problemOf, send } from '../api/client';
import type { Bucket, BucketSize, Item, KeyName, Listing, UsedBuckets } from '../api/types';
import { keyText } from '../model/bytes';
import { bytes, clock, count, plural, unknown } from '../model/format';
import { grantsFor } from '../model/permissions';
import { replicasOf } from '../model/regions';
import { useAsked, type Asked } from '../parts/asked';
import { Panel, Refusal, Sign, Table, type Column } from '../parts/basic';
import { Missed } from '../parts/Missed';
import { go, href, place } from '../router';
import { identity, may, mayKey } from '../session';
import { mayWrite } from '../state';
import { BucketForm } from './buckets/BucketForm';
import { Properties } from './buckets/Properties';
import { useBucketSizes } from './bucketSizes';
import { Search } from './indexes/Search';
import { NewKey } from './keys/NewKey';
import { Preview } from './keys/Preview';
import { StrongBucket } from './StrongBucket';
import { Tables } from './Tables';
import { useRing } from './useRing';
import { Value } from './Value';

const page = 100;

/** Writes spaces as %20, because a node may be configured to read + literally. */
const encoded = (query: URLSearchParams) => String(query).replaceAll('+', '%20');

type BucketList = { defaults: Bucket; buckets: Bucket[] };

const typeOf = (bucket: Bucket | undefined): string => bucket?.type ?? 'value';

/** Sampled counts keep three digits. The size of a bucket of sets counts their members. */
export function keysText(bucket: Bucket, size: BucketSize | undefined): string {
  if (size?.keys === undefined) return unknown;
  const sign = size.accuracy === 'lower_bound' ? '≥ ' : size.accuracy === 'sampled' || size.partial ? '≈ ' : '';
  const keys = size.accuracy === 'sampled' ? Number(size.keys.toPrecision(3)) : size.keys;
  return sign + (typeOf(bucket) === 'set' ? plural(keys, 'member') : count(keys));
}

// A strong bucket has no scope.
const scopeColumn: Column<Bucket> = { name: 'Scope', cell: (bucket) => bucket.scope ?? unknown };

const bytesText = (size: BucketSize | undefined) => (size?.bytes ? `${size.accuracy === 'lower_bound' ? '≥' : '≈'} ${bytes(size.bytes)}` : bytes(size?.bytes));

function Buckets({ chosen, configured: { data, problem } }: { chosen: string; configured: Asked<BucketList> }) {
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
            rows={[...data.buckets, ...used.filter(({ name: other }) => !data.buckets.some((bucket) => bucket.name === other)).map((bucket) => ({ ...data.defaults, ...bucket }))]}
            id={(bucket) => bucket.name}
            chosen={(bucket) => bucket.name === chosen}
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

async function scan(path: string): Promise<Listing> {
  const response = await send(path);
  if (!response.ok) throw await problemOf(response);
  return { ...(await response.json()), missed: missedNodes(response) };
}

/** A node may end a page early, for it reads only so much at once: a page here is full, or the last. */
async function fullPage(path: string): Promise<Listing> {
  const first = await scan(path);
  let last = first;
  let { partial, missed } = first;
  const items = [...first.items];
  for (let i = 0; last.more && last.cursor && items.length < page && i < 20; ++i) {
    const next = new URLSearchParams(path.split('?')[1]);
    next.set('cursor', last.cursor);
    last = await scan(`${path.split('?')[0]}?${encoded(next)}`);
    items.push(...last.items);
    partial ||= last.partial;
    missed ??= last.missed;
  }
  return { ...last, items, partial, missed };
}

/** The prefixes to which the user's scans of a bucket are limited; none if they are not. */
function listablePrefixes(bucket: string): string[] {
  const grants = grantsFor(identity.value, 'list', bucket);
  return grants.some(({ prefix, prefix_base64 }) => !prefix && !prefix_base64) ? [] : [...new Set(grants.flatMap(({ prefix }) => prefix ?? []))];
}

const valueColumns: Column<Item>[] = [
  { name: 'Size', number: true, by: (item) => item.size, cell: (item) => bytes(item.size) },
  { name: 'Written', by: (item) => item.last_modified, cell: (item) => <time title={item.last_modified}>{clock(item.last_modified)}</time> },
  { name: 'Type', by: (item) => item.content_type, cell: (item) => item.content_type },
];

function Keys({ bucket, prefix, prefixes, chosen, readOnly }: { bucket: string; prefix: string; prefixes: string[]; chosen: KeyName | null; readOnly: boolean }) {
  const [cursors, setCursors] = useState<string[]>([]);
  const [partial, setPartial] = useState(false);
  const query = new URLSearchParams({ limit: String(page), ...(partial && { partial: '1' }), ...(prefix && { prefix }), ...(cursors.length && { cursor: cursors[cursors.length - 1] }) });
  const { data, problem, again } = useAsked<Listing>(`${bucketPath('/v1/kv', bucket)}?${encoded(query)}`, 0, fullPage);
  const [adding, setAdding] = useState(false);
  const earlierWrites = useRef(keyWrites.value);
  useEffect(() => {
    if (keyWrites.value !== earlierWrites.current) again();
  }, [keyWrites.value]);
  const isChosen = (item: Item) => item.key === chosen?.key && item.key_base64 === chosen?.key_base64;
  const preview = (item: Item) => {
    const name = { bucket, key: item.key, key_base64: item.key_base64 };
    if (item.siblings) return <Sign mood="warning">{item.siblings} siblings</Sign>;
    // A set has no ETag, so the open one is read again after each write.
    return mayKey('read', name) ? <Preview name={name} size={item.size} version={item.etag || String(isChosen(item) && keyWrites.value)} /> : unknown;
  };
  const link = ({ key, key_base64 }: Omit<KeyName, 'bucket'>) => {
    const text = keyText({ key, key_base64 });
    return mayKey('read', { bucket, key, key_base64 }) ? <a href={href('data', { bucket, prefix, key, key_base64 })}>{text}</a> : text;
  };
  const filter = (event: Event) => {
    setCursors([]);
    go('data', { bucket, prefix: (event.currentTarget as HTMLInputElement).value });
  };
  // A scan of sets returns only their names.
  const namesOnly = data?.items.every((item) => item.size === undefined && !item.siblings);
  return (
    <Panel title={bucket} aside={!readOnly && mayWrite.value && may('write', bucket) && <button type="button" onClick={() => setAdding(true)}>New key</button>}>
      {adding && <NewKey bucket={bucket} prefix={prefix} onEnd={() => setAdding(false)} />}
      <div class="tools">
        <label class="field"><span>Prefix</span><input value={prefix} onChange={filter} placeholder="all keys" /></label>
        <div class="buttons">
          {cursors.length > 0 && <button type="button" onClick={() => setCursors(cursors.slice(0, -1))}>Back</button>}
          {data?.more && data.cursor && <button type="button" onClick={() => setCursors([...cursors, data.cursor!])}>Next {page}</button>}
        </div>
      </div>
      {prefixes.length > 1 && <p>Your prefixes: {prefixes.map((own) => <a key={own} class="chip" href={href('data', { bucket, prefix: own })}>{own}</a>)}</p>}
      {data?.partial && <Sign mood="warning">Partial result: keys may be missing, and deleted keys may appear.</Sign>}
      <Missed what="Keys" nodes={data?.missed} />
      {problem?.code === 'quorum_not_met' && <button type="button" onClick={() => setPartial(true)}>Show partial results</button>}
      {problem || !data ? <Refusal problem={problem} what="scans" /> : (
        <Table
          label={`Keys of ${bucket}`}
          rows={data.items}
          id={({ key, key_base64 }) => JSON.stringify([key, key_base64])}
          chosen={isChosen}
          empty="No matching keys."
          columns={[{ name: 'Key', by: keyText, cell: link }, { name: 'Preview', cell: preview }, ...(namesOnly ? [] : valueColumns)]}
        />
      )}
    </Panel>
  );
}

export function Data() {
  const { bucket = '', prefix: typed, key, key_base64, new: creating } = place.value.query;
  const configured = useAsked<BucketList>('/v1/buckets', 10_000);
  const properties = configured.data?.buckets.find(({ name }) => name === bucket);
  const strong = properties?.conflict === 'strong';
  const hasTables = typeOf(properties) === 'dynamodb';
  const holdsJson = bucket && (configured.data || configured.problem) && ['value', 'document'].includes(typeOf(properties));
  const created = (other: string) => {
    configured.again();
    go('data', { bucket: other });
  };
  const prefixes = listablePrefixes(bucket);
  const prefix = typed ?? prefixes[0] ?? '';
  const isBase64 = /^([A-Za-z\d+/]{4})*([A-Za-z\d+/]{2}[A-Za-z\d+/=]=|[A-Za-z\d+/]{4})$/.test(key_base64 ?? '');
  const name: KeyName | null = bucket && key ? { bucket, key } : bucket && isBase64 ? { bucket, key_base64 } : null;
  const back = useRef<HTMLAnchorElement>(null);
  // On a narrow screen the value replaces the lists, so the position in the list must not carry over.
  useEffect(() => {
    if (back.current?.offsetParent) scrollTo(0, 0);
  }, [bucket, key, key_base64]);
  return (
    <div class={name || creating === 'bucket' ? 'data open' : 'data'}>
      <h1 class="unseen">Data</h1>
      <div class="stack">
        <Buckets chosen={bucket} configured={configured} />
        {bucket && (may('list', bucket)
          ? <Keys key={`${bucket} ${prefix}`} bucket={bucket} prefix={prefix} prefixes={prefixes} chosen={name} readOnly={hasTables} />
          : <p class="quiet">Your roles do not allow listing the keys of {bucket}.</p>)}
      </div>
      {name && <a ref={back} class="back" href={href('data', { bucket, prefix })}>Back to {bucket}</a>}
      {name ? <Value key={JSON.stringify([name, typeOf(properties)])} name={name} creating={creating === 'key' && !hasTables} readOnly={hasTables} />
        : creating === 'bucket' ? (
          <Panel title="New bucket">
            {configured.data && <BucketForm bucket={{ ...configured.data.defaults, name: '', regions: configured.data.defaults.regions && '' }} onSaved={created} onCancel={() => go('data')} />}
          </Panel>
        ) : (
          <div class="stack" key={bucket}>
            {hasTables && <Tables bucket={bucket} />}
            {bucket ? <Properties bucket={bucket} onChanged={configured.again} /> : <p class="quiet">Select a bucket to see its keys and properties.</p>}
            {strong && <StrongBucket bucket={bucket} />}
            {holdsJson && <Search bucket={bucket} strong={strong} prefix={prefix} />}
          </div>
        )}
    </div>
  );
}
