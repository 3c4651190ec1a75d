// Which keys are there?

import { useEffect, useRef, useState } from 'preact/hooks';
import { get, keyPath } from '../api/client';
import type { Bucket, Item, Listing, UsedBuckets } from '../api/types';
import { bytes, clock, unknown } from '../model/format';
import { useAsked } from '../parts/asked';
import { Panel, Refusal, Sign, Table } from '../parts/basic';
import { go, href, place } from '../router';
import { Value } from './Value';

const page = 100;

/** Writes spaces as %20, because a node may be configured to read + literally. */
const encoded = (query: URLSearchParams) => String(query).replaceAll('+', '%20');

function Buckets({ chosen }: { chosen: string }) {
  const { data, problem } = useAsked<{ defaults: Bucket; buckets: Bucket[] }>('/v1/buckets', 10_000);
  const { buckets: used = [], more, partial } = useAsked<UsedBuckets>('/v1/used-buckets', 10_000).data ?? {};
  const [name, setName] = useState('');
  const open = (event: Event) => {
    event.preventDefault();
    const [bucket, ...key] = name.trim().split('/');
    if (bucket) go('data', { bucket, key: key.join('/') });
  };
  return (
    <Panel title="Buckets">
      <form class="tools" onSubmit={open}>
        <input aria-label="Open a bucket or key" placeholder="bucket or bucket/key" value={name} onInput={(event) => setName(event.currentTarget.value)} />
        <button>Open</button>
      </form>
      {(more || partial) && <p><Sign mood="warning">This list is incomplete. Open a bucket by name, or run <code>ouro bucket list</code>.</Sign></p>}
      {!data ? <Refusal problem={problem} what="bucket listing" /> : (
        <Table
          label="Buckets"
          rows={[...data.buckets, ...used.filter(({ name: other }) => !data.buckets.some((bucket) => bucket.name === other)).map((bucket) => ({ ...data.defaults, ...bucket }))]}
          id={(bucket) => bucket.name}
          chosen={(bucket) => bucket.name === chosen}
          empty="No buckets yet. Writing a key creates its bucket."
          columns={[
            { name: 'Bucket', cell: (bucket) => <a href={href('data', { bucket: bucket.name })}>{bucket.name}</a> },
            { name: 'n', number: true, cell: (bucket) => bucket.n ?? unknown },
            { name: 'Conflicts', cell: (bucket) => bucket.conflict ?? unknown },
          ]}
        />
      )}
    </Panel>
  );
}

/** A node may end a page early, for it reads only so much at once: a page here is full, or the last. */
async function fullPage(path: string): Promise<Listing> {
  const first = await get<Listing>(path);
  let last = first;
  let partial = first.partial;
  const items = [...first.items];
  for (let i = 0; last.more && last.cursor && items.length < page && i < 20; ++i) {
    const next = new URLSearchParams(path.split('?')[1]);
    next.set('cursor', last.cursor);
    last = await get<Listing>(`${path.split('?')[0]}?${encoded(next)}`);
    items.push(...last.items);
    partial ||= last.partial;
  }
  return { ...last, items, partial };
}

const nameOf = (item: Item) => item.key ?? `(base64) ${item.key_base64}`;

function Keys({ bucket, prefix, chosen }: { bucket: string; prefix: string; chosen?: string }) {
  const [cursors, setCursors] = useState<string[]>([]);
  const [partial, setPartial] = useState(false);
  const query = new URLSearchParams({ limit: String(page), ...(partial && { partial: '1' }), ...(prefix && { prefix }), ...(cursors.length && { cursor: cursors[cursors.length - 1] }) });
  const { data, problem } = useAsked<Listing>(`${keyPath('/v1/kv', bucket, '').slice(0, -1)}?${encoded(query)}`, 0, fullPage);
  const filter = (event: Event) => {
    setCursors([]);
    go('data', { bucket, prefix: (event.currentTarget as HTMLInputElement).value });
  };
  return (
    <Panel title={bucket}>
      <div class="tools">
        <label class="field"><span>Prefix</span><input value={prefix} onChange={filter} placeholder="user42/" /></label>
        <div class="buttons">
          {cursors.length > 0 && <button type="button" onClick={() => setCursors(cursors.slice(0, -1))}>Back</button>}
          {data?.more && data.cursor && <button type="button" onClick={() => setCursors([...cursors, data.cursor!])}>Next {page}</button>}
        </div>
      </div>
      {data?.partial && <Sign mood="warning">Partial result: keys may be missing, and deleted keys may appear.</Sign>}
      {!data && problem?.code === 'quorum_not_met' && <button type="button" onClick={() => setPartial(true)}>Show partial results</button>}
      {!data ? <Refusal problem={problem} what="scans" /> : (
        <Table
          label={`Keys of ${bucket}`}
          rows={data.items}
          id={nameOf}
          chosen={(item) => item.key === chosen}
          empty="No matching keys."
          columns={[
            { name: 'Key', by: nameOf, cell: (item) => (item.key === undefined ? nameOf(item) : <a href={href('data', { bucket, prefix, key: item.key })}>{item.key}</a>) },
            { name: 'Size', number: true, by: (item) => item.size, cell: (item) => bytes(item.size) },
            { name: 'Written', by: (item) => item.last_modified, cell: (item) => <time title={item.last_modified}>{clock(item.last_modified)}</time> },
            { name: 'Type', by: (item) => item.content_type, cell: (item) => (item.siblings ? <Sign mood="warning">{item.siblings} siblings</Sign> : item.content_type) },
          ]}
        />
      )}
    </Panel>
  );
}

export function Data() {
  const { bucket = '', prefix = '', key } = place.value.query;
  const back = useRef<HTMLAnchorElement>(null);
  // On a narrow screen the value replaces the lists, so the position in the list must not carry over.
  useEffect(() => {
    if (back.current?.offsetParent) scrollTo(0, 0);
  }, [bucket, key]);
  return (
    <div class={bucket && key ? 'data open' : 'data'}>
      <h1 class="unseen">Data</h1>
      <div class="stack">
        <Buckets chosen={bucket} />
        {bucket && <Keys key={`${bucket} ${prefix}`} bucket={bucket} prefix={prefix} chosen={key} />}
      </div>
      {bucket && key && <a ref={back} class="back" href={href('data', { bucket, prefix })}>Back to {bucket}</a>}
      {bucket && key ? <Value key={`${bucket}/${key}`} bucket={bucket} name={key} /> : <p class="quiet">Select a key to see its value.</p>}
    </div>
  );
}
