// The DynamoDB tables of a bucket, with their indexes and sizes.

import type { JSX } from 'preact';
import { bucketPath } from '../../api/client';
import { keyAttributes, type DynamoTable, type KeyAttribute, type Keyed } from '../../api/tables';
import { keyText } from '../../model/bytes';
import { bytes, count, unknown } from '../../model/format';
import { useAsked } from '../../parts/asked';
import { Panel, Refusal, Sign, Table, type Column } from '../../parts/basic';
import { href } from '../../router';

const refresh_ms = 5000;

const attributeText = ({ name, type }: KeyAttribute) => `${keyText({ key: name })} (${type})`;

/** The attributes of a composite key are joined by a plus sign. */
function keysText(row: Keyed): string {
  const keys = row.partition_keys ? [row.partition_keys, row.sort_keys ?? []] : keyAttributes(row).map((attribute) => [attribute]);
  return keys.filter((key) => key.length > 0).map((key) => key.map(attributeText).join(' + ')).join(', ');
}

const sharedColumns: Column<Keyed>[] = [
  { name: 'State', by: (row) => row.state, cell: ({ state }) => <Sign mood={state === 'active' ? 'good' : 'info'}>{state}</Sign> },
  { name: 'Key', cell: keysText },
  { name: 'Items', number: true, by: (row) => row.items, cell: ({ items }) => (items === undefined ? unknown : count(items)) },
  { name: 'Size', number: true, by: (row) => row.bytes, cell: (row) => bytes(row.bytes) },
];

export function Tables({ bucket }: { bucket: string }): JSX.Element {
  const { data, problem } = useAsked<{ tables: DynamoTable[] }>(bucketPath('/v1/tables', bucket), refresh_ms);
  const indexes = data?.tables.flatMap((table) => table.indexes.map((index) => ({ ...index, name: `${table.name}/${index.name}` }))) ?? [];
  return (
    <Panel title="Tables">
      {(problem || !data) && <Refusal problem={problem} what="tables" />}
      {data && (
        <Table<DynamoTable>
          label={`Tables of ${bucket}`}
          rows={data.tables}
          id={(row) => row.name}
          empty="No tables yet. Create one through the DynamoDB API."
          columns={[
            { name: 'Table', by: (row) => row.name, cell: ({ name }) => <a href={href('data', { bucket, table: name })}>{name}</a> },
            ...sharedColumns,
            { name: 'TTL', cell: (row) => keyText({ key: row.ttl_attribute ?? 'off' }) },
          ]}
        />
      )}
      {indexes.length > 0 && (
        <Table<(typeof indexes)[number]>
          label={`Indexes of ${bucket}`}
          rows={indexes}
          id={(row) => row.name}
          columns={[{ name: 'Index', by: (row) => row.name, cell: (row) => row.name }, ...sharedColumns, { name: 'Kind', cell: (row) => (row.local ? 'local' : 'global') }]}
        />
      )}
    </Panel>
  );
}
