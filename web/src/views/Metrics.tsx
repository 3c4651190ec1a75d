// How did it go, in numbers: the last minutes as they come, or the last hours as the nodes remember them.

import { useMemo } from 'preact/hooks';
import type { History } from '../api/types';
import { bytes, count, micros, percent, rate } from '../model/format';
import { latest, remembered, series, type Moment } from '../model/live';
import { useAsked } from '../parts/asked';
import { Refusal, Select, Switch } from '../parts/basic';
import { Chart } from '../parts/Chart';
import { adjust, place } from '../router';
import { may, token } from '../session';
import { live, overview } from '../state';
import { marksOf, Traffic } from './Traffic';

const boards: { title: string; format: (value: number | null | undefined) => string; columns: string[]; combine?: 'max' }[] = [
  { title: 'Failed requests per second', format: rate, columns: ['failures', 'indeterminate', 'refusals'] },
  { title: 'Conflicts and repairs per second', format: rate, columns: ['siblings', 'read_repairs', 'hints_stored'] },
  { title: 'Pending hints', format: count, columns: ['hints'] },
  { title: 'Arc transfers', format: count, columns: ['transfers'] },
  { title: 'Memory', format: bytes, columns: ['resident'] },
  { title: 'Free disk space', format: bytes, columns: ['disk_free'] },
  { title: 'CPU', format: percent, columns: ['cpu'] },
  { title: 'Event loop lag', format: micros, columns: ['loop_lag_us'], combine: 'max' },
];

const legends: Record<string, string> = { refusals: 'rejections' };
const legendOf = (column: string) => legends[column] ?? column.replace(/_us$/, '').replace(/_/g, ' ');

const spans = [
  { value: 'live', label: '10 min' },
  { value: 'hours', label: '6 h' },
] as const;

function Boards({ moments, node }: { moments: Moment[]; node: string }) {
  const times = moments.map(({ at }) => at);
  const marks = marksOf(live.value.facts);
  const known = moments[moments.length - 1]?.nodes ?? {};
  const has = (column: string) => Object.values(known).some((numbers) => column in numbers);
  return (
    <div class="traffic">
      {boards.filter(({ columns }) => columns.some(has)).map(({ title, format, columns, combine }) => (
        <Chart key={title} title={title} times={times} format={format} marks={marks} lines={columns.map((column, i) => ({ label: legendOf(column), paint: `l-${i + 1}`, values: series(moments, column, node, combine) }))} />
      ))}
    </div>
  );
}

export function Metrics() {
  const { node = '', span = 'live' } = place.value.query;
  const hours = span === 'hours';
  const past = useAsked<History>(`/v1/history?step=${hours ? 10 : 1}${node && `&node=${encodeURIComponent(node)}`}`, hours ? 30_000 : 0);
  const before = useMemo(() => (past.data ? remembered(past.data) : []), [past.data]);
  // What came live has all columns only since the stream is open.
  const since = live.value.moments.filter(({ nodes }) => Object.values(nodes).some((numbers) => 'cpu' in numbers));
  const moments = hours ? before : latest([...before.filter(({ at }) => !since.length || at < since[0].at - 500), ...since], 600);
  const names = (overview.value?.nodes ?? []).map(({ name }) => ({ value: name, label: name }));
  return (
    <div class="stack">
      <h1 class="unseen">Metrics</h1>
      <div class="tools">
        <Switch label="Period" value={span as 'live' | 'hours'} choices={[...spans]} onChange={(value) => adjust({ span: value })} />
        <Select label="Node" value={node} choices={[{ value: '', label: 'all nodes' }, ...names]} onChange={(value) => adjust({ node: value })} />
        {/* A link cannot carry the token. */}
        {may('metrics') && !token && <a href="../metrics">Prometheus metrics</a>}
      </div>
      {!past.data && <Refusal problem={past.problem} what="history" />}
      <Traffic moments={moments} facts={live.value.facts} node={node} />
      <Boards moments={moments} node={node} />
    </div>
  );
}
