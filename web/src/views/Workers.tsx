// The background workers of one node, or those of all nodes that are not working.

import type { JSX } from 'preact';
import type { NodeDocuments } from '../api/types';
import { duration, listed, unknown } from '../model/format';
import { useAsked } from '../parts/asked';
import { Panel, Refusal, Sign, Table, type Column, type Mood } from '../parts/basic';
import { href } from '../router';

/** In the order in which they are listed. */
const states = ['failing', 'paused', 'waiting', 'busy', 'idle'] as const;

interface Worker {
  name: string;
  state: (typeof states)[number];
  since: string;
  /** Why it is waiting, paused or failing. */
  reason: string;
  stuck: boolean;
  last_success: string | null;
  /** Kept after it recovers. */
  last_error: string;
  last_error_at: string | null;
}

/** `now` is by the clock of the worker's node. */
type Row = Worker & { node: string; now: number };

const refresh_ms = 5000;
const rows_max = 100;
const moods: Record<Worker['state'], Mood> = { failing: 'warning', paused: 'info', waiting: 'info', busy: 'good', idle: 'good' };

const rank = ({ stuck, state }: Worker) => (stuck ? -1 : states.indexOf(state));
const age = (row: Row, time: string) => duration((row.now - Date.parse(time)) / 1000);
const ago = (row: Row, time: string | null) => (time ? <time title={time}>{age(row, time)} ago</time> : unknown);

const nodeColumn: Column<Row> = { name: 'Node', by: (row) => row.node, cell: ({ node }) => <a href={href('nodes', { node })}>{node}</a> };
const columns: Column<Row>[] = [
  { name: 'Worker', by: (row) => row.name, cell: (row) => row.name },
  { name: 'State', by: rank, cell: (row) => <Sign mood={row.stuck ? 'bad' : moods[row.state] ?? 'info'}>{row.stuck && 'stuck, '}{row.state} for {age(row, row.since)}</Sign> },
  { name: 'Reason', cell: (row) => (row.reason ? <div class="message">{row.reason}</div> : unknown) },
  { name: 'Last success', by: (row) => row.last_success, cell: (row) => ago(row, row.last_success) },
  { name: 'Last error', by: (row) => row.last_error_at, cell: (row) => (row.last_error ? <div class="message">{ago(row, row.last_error_at)}: {row.last_error}</div> : unknown) },
];

export function Workers({ node }: { node?: string }): JSX.Element {
  const { data, problem } = useAsked<NodeDocuments<{ workers: Worker[] }>>(`/v1/workers${node ? `?node=${encodeURIComponent(node)}` : ''}`, refresh_ms);
  const reports = data?.nodes ?? [];
  const silent = reports.filter(({ workers }) => !workers).map((report) => report.node);
  const rows = reports
    .flatMap((report) => (report.workers ?? []).map((worker) => ({ ...worker, node: report.node, now: Date.parse(report.as_of ?? data!.as_of) })))
    .filter((row) => node || rank(row) < states.indexOf('busy'))
    .sort((a, b) => rank(a) - rank(b));
  return (
    <Panel title={node ? `Background workers of ${node}` : 'Background workers'} wide>
      {(problem || !data) && <Refusal problem={problem} what="worker reports" />}
      {silent.length < reports.length && (
        <Table label="Workers" rows={rows.slice(0, rows_max)} id={(row) => `${row.node} ${row.name}`} columns={node ? columns : [nodeColumn, ...columns]} empty="No reported worker is failing, paused or waiting." />
      )}
      {rows.length > rows_max && <p class="quiet">{rows.length - rows_max} more are not shown.</p>}
      {silent.length > 0 && <p class="quiet">No report from {listed(silent)}.</p>}
      {data && !node && <p class="quiet">Select a node to see all of its workers.</p>}
    </Panel>
  );
}
