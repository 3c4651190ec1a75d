// The sizes and the traffic of the busiest buckets and users.

import type { JSX } from 'preact';
import { bytes, percent, rate, unknown } from '../model/format';
import { useAsked } from '../parts/asked';
import { Panel, Refusal, Sign, Table, type Column } from '../parts/basic';

interface Row {
  name: string;
  requests_per_second: number;
  errors_per_second: number;
  received_bytes_per_second: number;
  sent_bytes_per_second: number;
  delayed_per_second: number;
  stored_bytes?: number;
  quota?: number;
}

const refresh_ms = 3000;

const nameColumn = (name: string): Column<Row> => ({ name, by: (row) => row.name, cell: (row) => row.name });
const numberColumn = (name: string, field: Exclude<keyof Row, 'name'>, format: (value?: number) => string): Column<Row> =>
  ({ name, number: true, by: (row) => row[field], cell: (row) => format(row[field]) });

function quotaCell({ quota, stored_bytes: stored }: Row) {
  if (!quota) return unknown;
  if (stored === undefined) return bytes(quota);
  return <Sign mood={stored >= quota ? 'bad' : stored >= 0.8 * quota ? 'warning' : 'good'}>{percent(stored / quota)} of {bytes(quota)}</Sign>;
}

const rates = [
  numberColumn('Requests/s', 'requests_per_second', rate),
  numberColumn('In/s', 'received_bytes_per_second', bytes),
  numberColumn('Out/s', 'sent_bytes_per_second', bytes),
  numberColumn('Errors/s', 'errors_per_second', rate),
  numberColumn('Delayed/s', 'delayed_per_second', rate),
];
const bucketColumns = [nameColumn('Bucket'), numberColumn('Stored', 'stored_bytes', bytes), { name: 'Quota', cell: quotaCell }, ...rates];
const userColumns = [nameColumn('User'), ...rates];

export function Usage(): JSX.Element {
  const { data, problem } = useAsked<{ buckets: Row[]; users: Row[]; partial: boolean }>('/v1/usage', refresh_ms);
  return (
    <Panel title="Usage" wide>
      {(problem || !data) && <Refusal problem={problem} what="usage reports" />}
      {data && <Table label="Usage by bucket" rows={data.buckets} id={(row) => row.name} columns={bucketColumns} empty="No bucket is in use." />}
      {data && data.users.length > 0 && <Table label="Usage by user" rows={data.users} id={(row) => row.name} columns={userColumns} empty="" />}
      {data?.partial && <p class="quiet">Some nodes did not report, so their requests are missing.</p>}
    </Panel>
  );
}
