// The items of a DynamoDB table by their own keys, with a search by partition key.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { bucketPath } from '../../api/client';
import { keyAttributes, readItem, readItems, type Attributes, type DynamoTable, type TableItem } from '../../api/tables';
import { excerpt } from '../../model/fields';
import { plural } from '../../model/format';
import { indented } from '../../model/value';
import { useAsked } from '../../parts/asked';
import { Panel, Refusal, Select } from '../../parts/basic';
import { FieldTable } from '../../parts/FieldTable';
import { Split } from '../../parts/Split';
import { go, href, place } from '../../router';
import { keyInAddress } from '../keys/KeyBrowser';
import { Value } from '../Value';

const typeNames: Record<string, string> = { S: 'a string', N: 'a number', B: 'in base64' };

const idOf = (item: TableItem) => JSON.stringify(item.key);

function ItemPages({ bucket, table, partition }: { bucket: string; table: DynamoTable; partition: string }) {
  const [cursors, setCursors] = useState<Attributes[]>([]);
  const { data, problem } = useAsked(`page ${cursors.length}`, 0, () => readItems(bucket, table, partition, cursors.at(-1)));
  const address = (item?: string) => href('data', { bucket, table: table.name, partition, item });
  const { item: id = '' } = place.value.query;
  const listed = data?.items.find((item) => idOf(item) === id);
  const unlisted = useAsked(id && !listed ? id : null, 0, () => readItem(bucket, table, id));
  const open = listed ?? unlisted.data;
  const keyNames = keyAttributes(table).map(({ name }) => name);
  const columns = keyNames.map((name, i) => ({ name: excerpt(name), cell: (item: TableItem) => (i ? excerpt(item.key[i]) : <a href={address(idOf(item))}>{excerpt(item.key[i])}</a>) }));
  const detail = open && <Panel title={open.key.map(excerpt).join(', ')}><pre tabIndex={0} role="group" aria-label="Item">{indented(open.document)}</pre></Panel>;
  return (
    <Split open={id} detail={detail ?? <Refusal problem={unlisted.problem} what="tables" />} back={{ to: table.name, href: address() }}>
      <div class="matches">
        {data ? <p role="status">{plural(data.items.length, 'item')} on this page.</p> : <Refusal problem={problem} what="tables" />}
        {data && <FieldTable label={`Items of ${table.name}`} rows={data.items} id={idOf} chosen={(item) => item === open} columns={columns} omit={keyNames} empty="" />}
        <div class="buttons">
          {cursors.length > 0 && <button type="button" onClick={() => setCursors(cursors.slice(0, -1))}>Previous items</button>}
          {data?.last && <button type="button" onClick={() => setCursors([...cursors, data.last!])}>More items</button>}
        </div>
      </div>
    </Split>
  );
}

export function Items({ bucket }: { bucket: string }): JSX.Element {
  const { data, problem } = useAsked<{ tables: DynamoTable[] }>(bucketPath('/v1/tables', bucket), 10_000);
  const { table: name = data?.tables[0]?.name, partition = '' } = place.value.query;
  const search = JSON.stringify([name, partition]);
  const [draft, setDraft] = useState({ search, text: partition });
  const [round, setRound] = useState(0);
  // Other views link to an item by its stored key.
  const stored = keyInAddress(bucket);
  if (stored) return <Value key={JSON.stringify(stored)} name={stored} readOnly />;
  if (!data) return <Refusal problem={problem} what="tables" />;
  const table = data.tables.find((other) => other.name === name);
  if (!data.tables.length) return <p class="quiet">No tables yet. Create one through the DynamoDB API.</p>;
  const choices = [...(table ? [] : [{ value: '', label: 'Choose a table' }]), ...data.tables.map((other) => ({ value: other.name, label: other.name }))];
  const selector = <Select label="Table" value={table?.name ?? ''} choices={choices} onChange={(other) => go('data', { bucket, table: other })} />;
  if (!table) return <div class="tools query">{selector}<p class="quiet">There is no table {name}.</p></div>;
  const text = draft.search === search ? draft.text : partition;
  const find = (event: Event) => {
    event.preventDefault();
    if (text === partition) setRound(round + 1);
    setDraft({ search: '', text: '' });
    go('data', { bucket, table: name, partition: text });
  };
  return (
    <div>
      <form class="tools query" aria-label="Find items" onSubmit={find}>
        {selector}
        <label class="field">
          <span>Partition key</span>
          <input value={text} placeholder={`${table.partition_key.name}, ${typeNames[table.partition_key.type]}`} autocomplete="off" spellcheck={false} onInput={(event) => setDraft({ search, text: event.currentTarget.value })} />
        </label>
        <button class="main">Find</button>
        {partition && <a href={href('data', { bucket, table: name })}>All items</a>}
      </form>
      <ItemPages key={`${search} ${table.state} ${round}`} bucket={bucket} table={table} partition={partition} />
    </div>
  );
}
