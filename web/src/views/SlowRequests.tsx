// The slowest recent requests: who sent them, what they did, and where their time went.

import type { ComponentChild, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { KeyName, NodeDocuments } from '../api/types';
import { bytes, clock, count, listed, micros, plural, unknown } from '../model/format';
import { useAsked } from '../parts/asked';
import { Bar, Panel, Refusal, Select, Sign, Table } from '../parts/basic';
import { linkTo } from './keys/KeyLink';

type Texts = 'method' | 'route' | 'action' | 'index' | 'address' | 'user' | 'user_agent' | 'request_id' | 'trace';
type Numbers = 'status' | 'examined' | 'operations' | 'request_bytes' | 'response_bytes';

/** The schema SlowRequest, and the node that reported it. */
interface Row extends KeyName, Partial<Record<Texts, string>>, Partial<Record<Numbers, number>> {
  node: string;
  at: string;
  op: string;
  time_us: number;
  outcome: string;
  fields?: string[];
  stages_us?: Record<string, number>;
  redacted?: boolean;
}

const rows_max = 25;
const sources_max = 5;
const periods = [{ value: '600', label: '10 minutes' }, { value: '60', label: 'minute' }];

const idOf = (row: Row) => JSON.stringify(row);
const requestOf = ({ action, method, route, op }: Row) => action ?? (route ? `${method} ${route}` : op);
/** Without the port, which differs between the connections of one client. */
const clientOf = ({ user, address }: Row) => [user, address?.replace(/:\d+$/, '')].filter(Boolean).join(' at ') || unknown;
const indexOf = ({ index, route }: Row) => (index ? `index ${index}` : route === '/v1/query/{bucket}' ? 'no index' : '');

function workOf(row: Row): string {
  const { examined, operations, outcome } = row;
  return [outcome !== 'ok' && outcome, indexOf(row), examined && `${count(examined)} examined`, operations && plural(operations, 'operation')].filter(Boolean).join(', ');
}

function Detail({ row }: { row: Row }) {
  const facts: Record<string, ComponentChild> = {
    Request: requestOf(row),
    Target: linkTo(row),
    Work: workOf(row),
    'Tested fields': row.fields?.join(', '),
    Outcome: `${row.status ?? ''} ${row.outcome} on ${row.node} at ${clock(row.at)}`,
    Size: row.route && `${bytes(row.request_bytes ?? 0)} in, ${bytes(row.response_bytes ?? 0)} out`,
    Address: row.address,
    User: row.user,
    'User agent': row.user_agent,
    'Request ID': row.request_id,
    Trace: row.trace,
  };
  return (
    <Panel title={`A request of ${micros(row.time_us)}`}>
      <dl class="record">
        {Object.entries(facts).map(([name, value]) => value && <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}
        {Object.entries(row.stages_us ?? {}).map(([stage, time]) => (
          <div key={stage}>
            <dt><code>{stage}</code></dt>
            <dd class="share">{micros(time)}<Bar parts={[{ value: time, paint: 'p-full' }, { value: row.time_us - time, paint: 'p-s0' }]} label={`of ${micros(row.time_us)}`} /></dd>
          </div>
        ))}
      </dl>
      {row.redacted && <p class="quiet">Parts that your roles may not see are hidden.</p>}
    </Panel>
  );
}

/** The total time by client, route and bucket. `rows` has the slowest first, which represents its group. */
function Sources({ rows, onChoose }: { rows: Row[]; onChoose: (row: Row) => void }) {
  const sources = new Map<string, { row: Row; requests: number; time: number }>();
  for (const row of rows) {
    const id = JSON.stringify([clientOf(row), row.user_agent, requestOf(row), row.bucket]);
    const sum = sources.get(id) ?? { row, requests: 0, time: 0 };
    sources.set(id, { ...sum, requests: sum.requests + 1, time: sum.time + row.time_us });
  }
  return (
    <Table
      label="Slow requests by client"
      rows={[...sources.values()].sort((a, b) => b.time - a.time).slice(0, sources_max)}
      id={({ row }) => idOf(row)}
      empty="No requests in this period."
      columns={[
        { name: 'Total time', cell: ({ row, time }) => <button type="button" class="link" onClick={() => onChoose(row)}>{micros(time)}</button> },
        { name: 'Client', cell: ({ row }) => clientOf(row) },
        { name: 'User agent', cell: ({ row }) => row.user_agent },
        { name: 'Request', cell: ({ row }) => requestOf(row) },
        { name: 'Bucket', cell: ({ row }) => row.bucket },
        { name: 'Recorded', number: true, cell: ({ requests }) => count(requests) },
      ]}
    />
  );
}

export function SlowRequests(): JSX.Element {
  const { data, problem } = useAsked<NodeDocuments<{ requests: Row[] }>>('/v1/slow', 3000);
  const [seconds, setSeconds] = useState(periods[0].value);
  const [chosen, setChosen] = useState<Row | null>(null);
  if (!data) return <Refusal problem={problem} what="slow requests" />;
  const since = Date.parse(data.as_of) - Number(seconds) * 1000;
  const rows = data.nodes.flatMap(({ node, requests = [] }) => requests.map((request) => ({ ...request, node }))).filter(({ at }) => Date.parse(at) >= since);
  rows.sort((a, b) => b.time_us - a.time_us);
  const missing = data.nodes.filter(({ requests }) => !requests).map(({ node }) => node);
  const shown = chosen ?? rows[0];
  return (
    <div class="slow">
      <Panel title="Slow requests" aside={<Select label="Of the last" value={seconds} choices={periods} onChange={setSeconds} />}>
        {missing.length > 0 && <p><Sign mood="warning">{listed(missing)} did not report.</Sign></p>}
        <Sources rows={rows} onChoose={setChosen} />
        <Table
          label="Slow requests"
          rows={rows.slice(0, rows_max)}
          id={idOf}
          chosen={(row) => idOf(row) === idOf(shown)}
          empty=""
          columns={[
            { name: 'Latency', by: (row) => row.time_us, cell: (row) => <button type="button" class="link" onClick={() => setChosen(row)}>{micros(row.time_us)}</button> },
            { name: 'Time', by: (row) => row.at, cell: (row) => clock(row.at) },
            { name: 'Node', by: (row) => row.node, cell: (row) => row.node },
            { name: 'Request', by: requestOf, cell: requestOf },
            { name: 'Target', cell: linkTo },
            { name: 'Work', cell: workOf },
            { name: 'Client', by: clientOf, cell: clientOf },
          ]}
        />
      </Panel>
      {shown && <Detail row={shown} />}
    </div>
  );
}
