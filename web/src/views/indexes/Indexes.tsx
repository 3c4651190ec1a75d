// A bucket's indexes with the progress of their builds, and a form that creates one.

import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { bucketPath, put } from '../../api/client';
import { dropIndex, indexPath, type Index } from '../../api/indexes';
import { keyText } from '../../model/bytes';
import { listed } from '../../model/format';
import { pathsOf } from '../../model/query';
import { useAsked } from '../../parts/asked';
import { Act, Bar, Panel, Refusal, Sign, Table, type Column } from '../../parts/basic';
import { may } from '../../session';
import { mayWrite } from '../../state';

function Progress({ index: { name, state, percent, waiting_for = [], oversized, duplicates = [] } }: { index: Index }) {
  if (state === 'failed') return <Sign mood="bad">failed: {duplicates.length > 0 ? keyText({ key: duplicates.join(' and ') }) : 'two keys'} {duplicates.length === 1 ? 'has invalid JSON or too many values' : 'have the same value'}. Correct that, then drop the index and create it again</Sign>;
  if (state === 'ready' && oversized) return <Sign mood="warning">ready, but every query must read its oversized keys{oversized.length > 0 && `, such as ${keyText({ key: oversized.join(', ') })}`}</Sign>;
  if (state === 'ready') return <Sign mood="good">ready</Sign>;
  const done = `${Math.floor(percent)}%`;
  return (
    <>
      <Sign mood="info">building, {done}{waiting_for.length > 0 && `; waiting for ${listed(waiting_for)}`}</Sign>
      <Bar label={`${name} is ${done} built`} parts={[{ value: percent, paint: 'built' }, { value: 100 - percent, paint: 'unbuilt' }]} />
    </>
  );
}

function definitionText({ fields, unique, ignore_case, prefix, delimiter }: Index): string {
  const parts = [fields.join(', '), unique && 'unique', ignore_case && `ignoring the case of ${ignore_case.join(', ')}`, prefix && `only keys under ${prefix}`, delimiter && `per key prefix up to ${delimiter}`];
  return keyText({ key: parts.filter(Boolean).join('; ') });
}

function NewIndex({ bucket, strong, onCreated }: { bucket: string; strong: boolean; onCreated: () => void }) {
  const blank = { name: '', fields: '', ignoreCase: '', delimiter: '', prefix: '', unique: false };
  const [form, setForm] = useState(blank);
  const [problem, setProblem] = useState('');
  const field = (name: Exclude<keyof typeof blank, 'unique'>, label: string, placeholder: string) => (
    <label class="field"><span>{label}</span><input value={form[name]} required={name === 'name' || name === 'fields'} placeholder={placeholder} autocomplete="off" onInput={(event) => setForm({ ...form, [name]: event.currentTarget.value })} /></label>
  );
  const create = async (event: Event) => {
    event.preventDefault();
    setProblem('');
    try {
      await put(indexPath('/v1/indexes', bucket, form.name), { fields: pathsOf(form.fields), ignore_case: form.ignoreCase ? pathsOf(form.ignoreCase) : undefined, delimiter: form.delimiter || undefined, prefix: form.prefix || undefined, unique: form.unique || undefined });
      setForm(blank);
      onCreated();
    } catch (error) {
      setProblem((error as Error).message);
    }
  };
  return (
    <details>
      <summary>New index</summary>
      <form class="fields" aria-label="New index" onSubmit={create}>
        {field('name', 'Name', 'recent')}
        {field('fields', 'Fields', 'customer, -at')}
        {field('ignoreCase', 'Ignore case of', 'none')}
        {field('delimiter', 'Delimiter', 'none')}
        {strong && field('prefix', 'Only keys under', 'all keys')}
        {strong && <div class="tools"><label><input type="checkbox" checked={form.unique} onChange={(event) => setForm({ ...form, unique: event.currentTarget.checked })} /> Unique values</label></div>}
        <p class="quiet">A leading - makes a field descending. With a delimiter such as /, each key prefix is indexed separately.</p>
        <div class="buttons"><button class="main">Create index</button></div>
      </form>
      {problem && <p role="alert"><Sign mood="bad">{problem}</Sign></p>}
    </details>
  );
}

export function Indexes({ bucket, strong }: { bucket: string; strong: boolean }): JSX.Element {
  const [building, setBuilding] = useState(false);
  const { data, problem, again } = useAsked<{ indexes: Index[] }>(bucketPath('/v1/indexes', bucket), building ? 1000 : 10_000);
  useEffect(() => setBuilding(!!data?.indexes.some(({ state }) => state === 'building')), [data]);
  const manages = mayWrite.value && may('bucket_admin', bucket);
  const columns: Column<Index>[] = [
    { name: 'Index', cell: ({ name }) => name },
    { name: 'Fields', cell: definitionText },
    { name: 'State', cell: (index) => <Progress index={index} /> },
  ];
  if (manages) columns.push({ name: 'Action', cell: ({ name }) => <Act allowed kind="danger" sure="Confirm drop" run={() => dropIndex(bucket, name).then(again)}>Drop</Act> });
  return (
    <Panel title="Indexes">
      {(problem || !data) && <Refusal problem={problem} what="indexes" />}
      {data && <Table label={`Indexes of ${bucket}`} rows={data.indexes} id={({ name }) => name} columns={columns} empty="This bucket has no indexes." />}
      {data && manages && <NewIndex bucket={bucket} strong={strong} onCreated={again} />}
    </Panel>
  );
}
