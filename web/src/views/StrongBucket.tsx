// The shards and the held locks of a strong bucket.

import { useState } from 'preact/hooks';
import { bucketPath } from '../api/client';
import type { Locks as LockList, Shard, ShardGrowth } from '../api/types';
import { bytes, plural, unknown } from '../model/format';
import { growthText } from '../model/shards';
import { useAsked } from '../parts/asked';
import { Panel, Refusal, Sign, Table, type Mood } from '../parts/basic';
import { href } from '../router';
import { may } from '../session';

const refresh_ms = 2000;
const locks_shown = 100;
const moods: Record<Shard['state'], Mood> = { ok: 'good', moving: 'info', incoming: 'info', unavailable: 'bad' };

const stateOf = ({ state, lagging }: Shard) =>
  state === 'ok' && lagging?.length ? <Sign mood="warning">ok without {lagging.join(', ')}</Sign> : <Sign mood={moods[state] ?? 'info'}>{state}</Sign>;

export function Shards({ bucket }: { bucket: string }) {
  const { data, problem } = useAsked<{ shards: Shard[]; growth?: ShardGrowth }>(bucketPath('/v1/shards', bucket), refresh_ms);
  return (
    <Panel title="Shards" aside={data && <>{plural(data.shards.length, 'shard')} {may('monitor') && <a href={href('ring', { bucket })}>on the ring</a>}</>}>
      {(problem || !data) && <Refusal problem={problem} what="strong buckets" />}
      {data?.growth && <p role="status"><Sign mood="info">{growthText(data.growth)}</Sign></p>}
      {data && (
        <Table
          label={`Shards of ${bucket}`}
          rows={data.shards}
          id={(row) => row.shard}
          columns={[
            { name: 'Shard', by: (row) => row.shard, cell: (row) => row.shard },
            { name: 'State', by: (row) => row.state, cell: stateOf },
            { name: 'Leader', by: (row) => row.leader, cell: (row) => <b>{row.leader ?? unknown}</b> },
            { name: 'Replicas', cell: (row) => [...(row.voters ?? []), ...(row.learners ?? []).map((name) => `${name} (learner)`)].join(', ') },
            { name: 'Term', number: true, cell: (row) => row.term ?? unknown },
            { name: 'Prepared', number: true, by: (row) => row.prepared, cell: (row) => row.prepared ?? unknown },
            { name: 'Size', number: true, by: (row) => row.bytes, cell: (row) => bytes(row.bytes) },
          ]}
        />
      )}
    </Panel>
  );
}

export function Locks({ bucket }: { bucket: string }) {
  const [pages, setPages] = useState<string[]>([]);
  const after = pages.length ? `&after=${encodeURIComponent(pages.at(-1)!)}` : '';
  const { data, problem } = useAsked<LockList>(`${bucketPath('/v1/locks', bucket)}?limit=${locks_shown}${after}`, refresh_ms);
  const last = data?.locks.at(-1);
  return (
    <Panel title="Locks">
      {(problem || !data) && <Refusal problem={problem} what="locks" />}
      {data && (
        <Table
          label={`Locks of ${bucket}`}
          rows={data.locks}
          id={(row) => row.name}
          empty="No locks are held."
          columns={[
            { name: 'Lock', by: (row) => row.name, cell: (row) => row.name },
            { name: 'Holder', by: (row) => row.user, cell: (row) => <>{row.user} {row.lease && <code title="Lease">{row.lease}</code>}</> },
            { name: 'Fencing token', cell: (row) => <code>{row.token ?? unknown}</code> },
            { name: 'Waiters', number: true, by: (row) => row.waiters, cell: (row) => row.waiters },
          ]}
        />
      )}
      <div class="buttons">
        {pages.length > 0 && <button type="button" onClick={() => setPages(pages.slice(0, -1))}>Previous locks</button>}
        {data?.more && last && <button type="button" onClick={() => setPages([...pages, last.name])}>More locks</button>}
      </div>
    </Panel>
  );
}
