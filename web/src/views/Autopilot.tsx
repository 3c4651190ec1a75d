// The autopilot's settings, refusals, countdowns and last actions.

import type { JSX } from 'preact';
import { clock, duration, listed, unknown } from '../model/format';
import { useAsked } from '../parts/asked';
import { Copyable, Panel, Refusal, Sign, Table, type Column } from '../parts/basic';

interface Entry {
  node: string | null;
  action: string;
}
type Refused = Entry & { reason: string; detail: string; command: string };
type Waiting = Entry & { seconds: number };
type Done = Entry & { detail: string; epoch: number; at: string };

interface Report {
  enabled: boolean;
  /** The metadata leader has supplied `waiting` and `refusals`. */
  active: boolean;
  down_after_seconds: number | null;
  stable_for_seconds: number;
  marked: boolean;
  out: { node: string; reason: string; drained: boolean }[];
  waiting: Waiting[];
  refusals: Refused[];
  actions: Done[];
}

const refresh_ms = 2000;
const actions_max = 10;

const key = ({ node, action }: Entry) => `${node} ${action}`;
const subject = (heading: string): Column<Entry>[] => [
  { name: heading, cell: (row) => row.action },
  { name: 'Node', cell: (row) => row.node ?? unknown },
];
const detail: Column<{ detail: string }> = { name: 'Detail', cell: (row) => <div class="message">{row.detail}</div> };
const refused: Column<Refused>[] = [
  ...subject('Refused'),
  { name: 'Reason', cell: (row) => <Sign mood="warning">{row.reason}</Sign> },
  detail,
  { name: 'Command', cell: (row) => <Copyable text={row.command} name="command" /> },
];
const waiting: Column<Waiting>[] = [...subject('Waiting'), { name: 'Due', cell: (row) => (row.seconds ? `in ${duration(row.seconds)}` : 'next') }];
const done: Column<Done>[] = [...subject('Done'), { name: 'Time', cell: (row) => <time title={row.at}>{clock(row.at)}</time> }, detail];

function Settings({ report }: { report: Report }): JSX.Element {
  if (!report.enabled) return <p class="quiet">The autopilot is off. Turn it on with <code>ouro cluster autopilot on</code>.</p>;
  const outage = report.down_after_seconds === null ? 'is never taken out' : `is taken out after ${duration(report.down_after_seconds)}`;
  return (
    <>
      <p>A node that is down {outage}. A new node joins after {duration(report.stable_for_seconds)}.</p>
      {!report.active && <p><Sign mood="warning">The metadata leader has not reported, so countdowns and refusals are unknown.</Sign></p>}
      {report.marked && <p>Writes may have a single copy, so dead members are not removed until <code>ouro cluster autopilot unmark</code> completes. That needs every member to be up.</p>}
    </>
  );
}

export function Autopilot(): JSX.Element | null {
  const { data, problem } = useAsked<Report>('/v1/cluster/autopilot', refresh_ms);
  if (problem?.absent) return null;
  return (
    <Panel title="Autopilot" wide>
      {(problem || !data) && <Refusal problem={problem} what="autopilot reports" />}
      {data && (
        <>
          <Settings report={data} />
          {data.out.length > 0 && <p>Out: {listed(data.out.map((each) => `${each.node} (${each.reason}${each.drained ? ', drained' : ''})`))}.</p>}
          {data.refusals.length > 0 && <Table label="Refused actions" rows={data.refusals} id={(row) => `${key(row)} ${row.reason}`} columns={refused} />}
          {data.waiting.length > 0 && <Table label="Waiting actions" rows={data.waiting} id={key} columns={waiting} />}
          {data.actions.length > 0 && <Table label="Last actions" rows={data.actions.slice(-actions_max).reverse()} id={(row) => `${row.epoch} ${key(row)}`} columns={done} />}
        </>
      )}
    </Panel>
  );
}
