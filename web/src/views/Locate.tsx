// Where does this key live, and which copy is stale?

import type { KeyDebug, KeyReplica, Located } from '../api/types';
import { keyPath } from '../api/client';
import { keyText } from '../model/bytes';
import { bytes, clock, unknown, version } from '../model/format';
import { operands } from '../model/shell';
import { useAsked, type Asked } from '../parts/asked';
import { Command, Panel, Refusal, Sign, Table } from '../parts/basic';
import { href } from '../router';
import { mayKey } from '../session';

/** "cities/lisbon/old town" as a bucket and a key; null until there are both. */
export function splitName(name = ''): [string, string] | null {
  const slash = name.indexOf('/');
  return slash > 0 && slash < name.length - 1 ? [name.slice(0, slash), name.slice(slash + 1)] : null;
}

export function useLocated(name: string | undefined): Asked<Located> {
  const parts = splitName(name);
  return useAsked<Located>(parts && keyPath('/v1/ring/locate', { bucket: parts[0], key: parts[1] }));
}

/** `shown`: the etags that a read answers; what else a replica has has ended or lost. */
export function verdictOf(replica: KeyReplica, shown: string[]): { mood: 'good' | 'warning' | 'bad' | 'info'; text: string } {
  if (replica.error) return { mood: 'bad', text: 'unknown' };
  if (replica.role === 'fallback') return { mood: 'info', text: 'holds hints' };
  if (replica.role === 'learner') return { mood: 'info', text: 'being copied' };
  if (replica.stale) return { mood: 'warning', text: 'stale' };
  const values = (replica.live ?? []).filter((value) => !value.deleted);
  if (!values.length) return { mood: 'info', text: replica.live?.length ? 'deleted' : 'no value' };
  const current = values.filter((value) => shown.includes(value.etag)).length;
  if (!current) return { mood: 'info', text: 'expired' };
  return { mood: 'good', text: current > 1 ? `${current} siblings` : 'current' };
}

function Replicas({ replicas, shown }: { replicas: KeyReplica[]; shown: string[] }) {
  const newest = (replica: KeyReplica) => replica.live?.find((value) => shown.includes(value.etag)) ?? replica.live?.[0];
  return (
    <Table
      label="Replicas of the key"
      rows={replicas}
      id={(replica) => replica.node}
      columns={[
        { name: 'Node', cell: (replica) => replica.node },
        { name: 'State', cell: (replica) => { const { mood, text } = verdictOf(replica, shown); return <Sign mood={mood}>{text}</Sign>; } },
        { name: 'Version', cell: (replica) => <code>{newest(replica) ? version(newest(replica)!.etag) : unknown}</code> },
        { name: 'Written', cell: (replica) => clock(newest(replica)?.modified) },
        { name: 'Size', number: true, cell: (replica) => bytes(newest(replica)?.size) },
      ]}
    />
  );
}

export function LocatedKey({ name, located }: { name: string; located: Asked<Located> }) {
  const parts = splitName(name);
  const key = parts && { bucket: parts[0], key: parts[1] };
  const readable = key && mayKey('read', key);
  const debug = useAsked<KeyDebug>(readable && located.data ? keyPath('/v1/debug/key', key) : null, 2000);
  if (!parts) return <Panel title="Locate"><p>Enter a bucket and a key, such as <kbd>cities/lisbon</kbd>.</p></Panel>;
  const { data, problem } = located;
  const report = debug.problem ? null : debug.data;
  return (
    <Panel title={name} aside={readable && <a href={href('data', { bucket: parts[0], key: parts[1] })}>Open value</a>}>
      {!data ? <Refusal problem={problem} what="key placement" /> : (
        <>
          <p class="token"><b>{data.token[0]}</b><code>{data.token.slice(1)}</code> is in {data.shard === undefined ? 'arc' : 'shard'} <b>{data.shard ?? data.arc}</b>, stored on <b>{data.preference_list.join(', ')}</b>.</p>
          {debug.problem && <Refusal problem={debug.problem} what="key reports" />}
          {report?.member !== undefined && <p>Copies of the member <b>{keyText({ key: report.member })}</b>:</p>}
          {report && <Replicas replicas={report.replicas} shown={report.answer?.etags ?? []} />}
          {report?.replicas.map(({ node, error }) => error && <p key={node} class="quiet">{node}: {error}</p>)}
          {report?.answer?.why && <p class="quiet">{report.answer.why}</p>}
          <Command name="command" words={['ouro', 'ring', 'locate', ...operands(...parts)]} />
        </>
      )}
    </Panel>
  );
}
