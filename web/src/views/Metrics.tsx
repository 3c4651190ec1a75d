// How did it go, in numbers: the last minutes as they come, or the last hours as the nodes remember them.

import { useMemo } from 'preact/hooks';
import type { History, OverviewNode } from '../api/types';
import { bytes, count, duration, micros, percent, rate, unknown } from '../model/format';
import { latest, remembered, series, type Moment } from '../model/live';
import { useAsked } from '../parts/asked';
import { Refusal, Select, Switch } from '../parts/basic';
import { Chart, type Line } from '../parts/Chart';
import { adjust, place } from '../router';
import { may, token } from '../session';
import { live, overview } from '../state';
import { marksOf, Traffic } from './Traffic';

const boards: { title: string; format: (value: number | null | undefined) => string; columns: string[]; combine?: 'max' }[] = [
  { title: 'Scans and queries per second', format: rate, columns: ['scan'] },
  { title: 'Scan and query latency', format: micros, columns: ['scan_p99_us'], combine: 'max' },
  { title: 'Keys examined per second', format: rate, columns: ['scanned_keys'] },
  { title: 'Queue waits, p99', format: micros, columns: ['queue_p99_us', 'loop_wait_p99_us', 'read_wait_p99_us'], combine: 'max' },
  { title: 'Sync latency', format: micros, columns: ['sync_us'], combine: 'max' },
  { title: 'Compaction per second', format: bytes, columns: ['compaction_bytes'] },
  { title: 'Storage pressure', format: percent, columns: ['storage_pressure'], combine: 'max' },
  { title: 'Failed requests per second', format: rate, columns: ['failures', 'indeterminate', 'refusals'] },
  { title: 'Conflicts and repairs per second', format: rate, columns: ['siblings', 'read_repairs', 'hints_stored'] },
  { title: 'Pending hints', format: count, columns: ['hints'] },
  { title: 'Arc transfers', format: count, columns: ['transfers'] },
  { title: 'Memory', format: bytes, columns: ['resident'] },
  { title: 'CPU', format: percent, columns: ['cpu'] },
  { title: 'Event loop lag', format: micros, columns: ['loop_lag_us'], combine: 'max' },
];

const legends: Record<string, string> = {
  refusals: 'rejections', scan: 'pages', scan_p99_us: 'p99', scanned_keys: 'keys',
  queue_p99_us: 'admission', loop_wait_p99_us: 'event loop', read_wait_p99_us: 'read pool',
  sync_us: 'mean', compaction_bytes: 'written', storage_pressure: 'pressure',
};
const legendOf = (column: string) => legends[column] ?? column.replace(/_us$/, '').replace(/_/g, ' ');

const alarms: Record<string, string> = { failures: 'l-bad', indeterminate: 'l-1', refusals: 'l-warning' };
const lineOf = (column: string, i: number, values: Line['values']): Line => ({ label: legendOf(column), paint: (values.some(Boolean) && alarms[column]) || `l-${i + 1}`, values });

/** For a line that follows the worst node: the node of its peak. */
function highest(moments: Moment[], column: string): string {
  const values = series(moments, column, '', 'max').map((value) => value ?? 0);
  const peak = Math.max(0, ...values);
  if (!peak) return '';
  const { nodes } = moments[values.indexOf(peak)];
  return `, highest on ${Object.keys(nodes).find((name) => nodes[name][column] === peak)}`;
}

const spans = [
  { value: 'live', label: '10 min' },
  { value: 'hours', label: '6 h' },
] as const;

/** A sum would hide a full disk, so this follows whichever node has least, and names the present one. */
function diskLine(moments: Moment[], node: string): Line {
  const free = Object.entries(moments[moments.length - 1]?.nodes ?? {}).flatMap(([name, { disk_free }]) => (disk_free == null ? [] : [{ name, disk_free }]));
  const [fullest] = free.sort((a, b) => a.disk_free - b.disk_free);
  return { label: node || `lowest, now ${fullest?.name ?? unknown}`, paint: 'l-1', values: series(moments, 'disk_free', node, 'min') };
}

/** For each region, the greatest lag among its nodes. */
function lagLines(moments: Moment[], node: string, nodes: OverviewNode[]): Line[] {
  const regions = [...new Set(nodes.flatMap(({ region }) => region ?? []))];
  if (regions.length < 2) return [];
  return regions.flatMap((region, i) => {
    const members = new Set(nodes.filter((each) => each.region === region).map(({ name }) => name));
    if (node && !members.has(node)) return [];
    const own = moments.map(({ at, nodes: rows }) => ({ at, nodes: Object.fromEntries(Object.entries(rows).filter(([name]) => members.has(name))) }));
    return [{ label: node || region, paint: `l-${(i % 3) + 1}`, values: series(own, 'region_lag_us', node, 'max').map((lag) => lag && lag / 1e6) }];
  });
}

const lagText = (seconds: number | null | undefined) => (seconds != null && seconds < 10 ? `${seconds.toFixed(1)} s` : duration(seconds));

export function Boards({ moments, node, nodes }: { moments: Moment[]; node: string; nodes: OverviewNode[] }) {
  const times = moments.map(({ at }) => at);
  const marks = marksOf(live.value.facts);
  const known = moments[moments.length - 1]?.nodes ?? {};
  const has = (column: string) => Object.values(known).some((numbers) => column in numbers);
  const lags = lagLines(moments, node, nodes);
  return (
    <div class="traffic">
      {boards.filter(({ columns }) => columns.some(has)).map(({ title, format, columns, combine }) => (
        <Chart key={title} title={title + (combine && !node && columns.length === 1 ? highest(moments, columns[0]) : '')} times={times} format={format} marks={marks} lines={columns.map((column, i) => lineOf(column, i, series(moments, column, node, combine).map((value) => (format === micros ? value || null : value))))} />
      ))}
      {has('disk_free') && <Chart title="Free disk space" times={times} format={bytes} marks={marks} lines={[diskLine(moments, node)]} />}
      {has('region_lag_us') && lags.length > 0 && <Chart title="Lag behind other regions" times={times} format={lagText} marks={marks} lines={lags} />}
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
      <Boards moments={moments} node={node} nodes={overview.value?.nodes ?? []} />
    </div>
  );
}
