// JSON objects as a table with a column for each field.

import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { cellText, excerpt, fieldNames, fieldTexts } from '../model/fields';
import { plural } from '../model/format';
import { Table, type Column, type TableProps } from './basic';

const fields_max = 24;

/** `columns` come first. `omit` names the fields that they already show. */
export function FieldTable<Row extends { document: string }>({ omit = [], columns, ...table }: TableProps<Row> & { omit?: string[] }): JSX.Element {
  const fields = useMemo(() => new Map(table.rows.map((row) => [row, fieldTexts(row.document)])), [table.rows]);
  const names = fieldNames([...fields.values()]).filter((name) => !omit.includes(name));
  const column = (name: string): Column<Row> => ({
    name: excerpt(name) || '""',
    number: [...fields.values()].every((row) => /^(-?\d|null)/.test(row.get(name) ?? 'null')),
    cell: (row) => {
      const text = cellText(fields.get(row)!.get(name) ?? '');
      return <span class="cell" title={text}>{text}</span>;
    },
  });
  return (
    <>
      <Table {...table} columns={[...columns, ...names.slice(0, fields_max).map(column)]} />
      {names.length > fields_max && <p class="quiet">The table omits {plural(names.length - fields_max, 'field')}. Open a row to see all.</p>}
    </>
  );
}
