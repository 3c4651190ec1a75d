// The continuous backup: the times to which each bucket can be restored, and how far behind it is.

import type { JSX } from 'preact';
import type { FollowedBucket, FollowerReport } from '../api/types';
import { clock, duration, unknown } from '../model/format';
import { Panel, Sign, Table, type Column } from '../parts/basic';

/** As in `ouro doctor`. */
const lag_warning_seconds = 300;

const lag = (seconds: number) => <Sign mood={seconds > lag_warning_seconds ? 'warning' : 'good'}>{duration(seconds)}</Sign>;

// Times are shown as `ouro backup restore --at` takes them.
const columns: Column<FollowedBucket>[] = [
  { name: 'Bucket', by: (row) => row.name, cell: (row) => row.name },
  { name: 'Restorable from', by: (row) => row.earliest, cell: (row) => row.earliest ?? 'Waiting for a base backup' },
  { name: 'Restorable to', by: (row) => row.latest, cell: (row) => row.latest ?? unknown },
  { name: 'Lag', by: (row) => row.lag_seconds, cell: (row) => lag(row.lag_seconds) },
];

export function Follower({ report }: { report: FollowerReport }): JSX.Element {
  return (
    <Panel title="Continuous backup" aside={<>Lag {lag(report.lag_seconds)}</>} wide>
      <Table label="Restorable intervals" rows={report.buckets} id={(row) => row.name} columns={columns} empty="No bucket sets history." />
      <p class="quiet">The newest intervals in {report.destination}, as reported at {clock(report.reported)}. <code>ouro backup list</code> also shows earlier ones.</p>
    </Panel>
  );
}
