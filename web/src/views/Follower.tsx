// The continuous backup: the times to which each bucket can be restored, and how far behind it is.

import type { JSX } from 'preact';
import type { FollowedBucket, FollowerReport } from '../api/types';
import { duration, unknown } from '../model/format';
import { Panel, Sign, Table, type Column } from '../parts/basic';

/** As in `ouro doctor`. */
const lag_warning_seconds = 300;
/** A running follower reports at least every two minutes, the longest `--interval`. */
const overdue_report_seconds = 150;

const lag = (seconds: number) => <Sign mood={seconds > lag_warning_seconds ? 'warning' : 'good'}>{duration(seconds)}</Sign>;

// Times are shown as `ouro backup restore --at` takes them.
const columns: Column<FollowedBucket>[] = [
  { name: 'Bucket', by: (row) => row.name, cell: (row) => row.name },
  { name: 'Restorable from', by: (row) => row.earliest, cell: (row) => row.earliest ?? 'Waiting for a base backup' },
  { name: 'Restorable to', by: (row) => row.latest, cell: (row) => row.latest ?? unknown },
  { name: 'Lag', by: (row) => row.lag_seconds, cell: (row) => lag(row.lag_seconds) },
];

/** `now` is the node's time, because the browser's clock may differ. */
export function Follower({ report, now }: { report: FollowerReport; now: string }): JSX.Element {
  const age = Math.floor((Date.parse(now) - Date.parse(report.reported)) / 1000);
  return (
    <Panel title="Continuous backup" aside={<>Lag {lag(report.lag_seconds)}</>} wide>
      {age > overdue_report_seconds && <p class="follower-note"><Sign mood="warning">The follower has not reported for {duration(age)}. Check that it is running.</Sign></p>}
      <Table label="Restorable intervals" rows={report.buckets} id={(row) => row.name} columns={columns} empty="No bucket is followed. Set the property history on a bucket to follow it." />
      <p class="quiet follower-note">
        The newest intervals in {report.destination}, as reported {duration(age)} ago. The follower reports about once a minute, and the lag includes the age of its
        report. <code>ouro backup list</code> shows all intervals, up to date.
      </p>
    </Panel>
  );
}
