// How is each node, and who hears whom?

import type { Configuration } from '../api/types';
import { isDown } from '../model/availability';
import { duration, plural } from '../model/format';
import { useAsked } from '../parts/asked';
import { NoReport, Panel, Refusal, Sign, Table } from '../parts/basic';
import { href, place } from '../router';
import { live, overview } from '../state';
import { Autopilot } from './Autopilot';
import { Hearing } from './Hearing';
import { Log } from './Log';
import { NodeTable } from './Overview';
import { useFileBytes } from './Stored';
import { Timeline } from './Timeline';
import { Traffic } from './Traffic';
import { Workers } from './Workers';

function Settings({ node }: { node: string }) {
  const { data, problem } = useAsked<Configuration>('/v1/config');
  const own = data?.nodes.find((other) => other.node === node);
  const differs = (name: string, value: string) => data!.nodes.some((other) => other.settings?.some((setting) => setting.name === name && setting.value !== value));
  return (
    <Panel title={`Configuration of ${node}`} wide>
      {own?.error ? <p><NoReport node={node} error={own.error} /></p> : !own?.settings ? <Refusal problem={problem} what="configuration" /> : (
        <Table
          label="Configuration"
          rows={own.settings}
          id={(row) => row.name}
          columns={[
            { name: 'Setting', by: (row) => row.name, cell: (row) => <code>{row.name}</code> },
            { name: 'Value', cell: (row) => <code>{row.value}</code> },
            { name: 'Source', by: (row) => row.origin, cell: (row) => row.origin },
            { name: 'Other nodes', cell: (row) => (differs(row.name, row.value) ? <Sign mood="info">differ</Sign> : '') },
          ]}
        />
      )}
    </Panel>
  );
}

export function Nodes() {
  const nodes = overview.value?.nodes ?? [];
  const files = useFileBytes();
  const chosen = nodes.find(({ name }) => name === place.value.query.node);
  const down = nodes.filter(isDown).length;
  const zones = new Set(nodes.map(({ zone }) => zone)).size;
  return (
    <div class="stack">
      <h1>{plural(nodes.length, 'node')}{zones > 1 && ` in ${zones} zones`}{down > 0 && `, ${down} down`}</h1>
      <NodeTable nodes={chosen && nodes.length > 12 ? [chosen] : nodes} files={files} whole chosen={chosen?.name} />
      {chosen && (
        <>
          <Panel title={chosen.name} wide aside={<a href={href('nodes')}>All nodes</a>}>
            <p>{chosen.http}{chosen.version && `, version ${chosen.version}`}{chosen.uptime != null && `, up for ${duration(chosen.uptime)}`}</p>
          </Panel>
          <Timeline node={chosen.name} />
          <Traffic moments={live.value.moments} facts={live.value.facts.filter((fact) => fact.node === chosen.name)} node={chosen.name} />
          <Workers node={chosen.name} />
          <Log node={chosen.name} />
          <Settings node={chosen.name} />
        </>
      )}
      <Hearing />
      {!chosen && <Autopilot />}
      {!chosen && <Workers />}
    </div>
  );
}
