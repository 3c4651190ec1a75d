// What did the nodes write to their logs lately? Lines never have values in them.

import { useState } from 'preact/hooks';
import type { Log as Document } from '../api/types';
import { clock, plural } from '../model/format';
import { useAsked } from '../parts/asked';
import { Panel, Refusal, Select, Sign, Table, type Mood } from '../parts/basic';

const levels = ['trace', 'debug', 'info', 'warn', 'error'];
const moods: Record<string, Mood> = { warn: 'warning', error: 'bad' };
const shown_max = 200;

/** What happened, and the fields that go with it: msg="n3 is taken for dead" event=dead */
export function sentence(text: string): [string, string] {
  const parts = text.match(/^msg="([^"]*)" ?(.*)$/s);
  return parts ? [parts[1], parts[2]] : [text, ''];
}

export function Log({ node }: { node?: string }) {
  const [level, setLevel] = useState('info');
  const { data, problem } = useAsked<Document>(`/v1/log?level=${level}${node ? `&node=${encodeURIComponent(node)}` : ''}`, 2000);
  const rows = (data?.nodes ?? []).flatMap(({ node: from, lines = [] }) => lines.map((line) => ({ from, ...line })));
  const silent = (data?.nodes ?? []).filter(({ error }) => error);
  return (
    <Panel title={node ? `Log of ${node}` : 'Logs'} wide aside={<Select label="Minimum level" value={level} onChange={setLevel} choices={levels.map((value) => ({ value, label: value }))} />}>
      {!data ? <Refusal problem={problem} what="logs" /> : (rows.length > 0 || !silent.length) && (
        <Table
          label="Log lines"
          rows={rows.sort((a, b) => b.at.localeCompare(a.at) || b.number - a.number).slice(0, shown_max)}
          id={(line) => line.from + line.at + line.number}
          empty="No log lines."
          columns={[
            { name: 'Time', cell: (line) => <time title={line.at}>{clock(line.at)}</time> },
            ...(node ? [] : [{ name: 'Node', cell: (line: (typeof rows)[0]) => line.from }]),
            { name: 'Level', cell: (line) => line.level },
            { name: 'Message', cell: (line) => { const [what, more] = sentence(line.text); return <><Sign mood={moods[line.level] ?? 'info'}>{what}</Sign> <code>{more}</code></>; } },
          ]}
        />
      )}
      {silent.length > 0 && <p class="quiet">{plural(silent.length, 'node')} did not respond: {silent.map(({ node: name }) => name).join(', ')}.</p>}
    </Panel>
  );
}
