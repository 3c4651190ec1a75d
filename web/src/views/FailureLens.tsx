// What if these nodes were down? Worked out here, from the lists; nothing is asked of the cluster.

import { nodesByZone, type Partition } from '../model/availability';
import type { Tally } from '../model/ring';
import { count, plural } from '../model/format';
import { Panel, Sign } from '../parts/basic';

interface Props {
  names: string[];
  /** Parallel to `names`. */
  zones: string[];
  unit: Partition;
  really: string[];
  pretended: string[];
  onChange: (names: string[]) => void;
  counts: Tally;
  region?: string;
}

function verdict(counts: Tally, unit: Partition): { mood: 'good' | 'warning' | 'bad'; text: string } {
  const total = counts.full + counts.quorum + counts.unavailable;
  if (counts.unavailable) return { mood: 'bad', text: `${plural(counts.unavailable, unit)} of ${count(total)} would have no quorum.` };
  if (counts.quorum) return { mood: 'warning', text: `All keys would stay available; ${plural(counts.quorum, unit)} would be under-replicated.` };
  return { mood: 'good', text: `No ${unit} would lose a replica.` };
}

export function FailureLens({ names, zones, unit, really, pretended, onChange, counts, region }: Props) {
  const checkbox = (label: string, members: string[]) => {
    const up = members.filter((name) => !really.includes(name));
    const checked = up.every((name) => pretended.includes(name));
    const toggle = () => onChange([...pretended.filter((name) => !up.includes(name)), ...(checked ? [] : up)]);
    return (
      <label key={label}>
        <input type="checkbox" checked={checked} disabled={!up.length} onChange={toggle} />
        <span>{label}{!up.length && ' (down)'}</span>
      </label>
    );
  };
  const byZone = [...nodesByZone(names, zones)];
  const downFirst = [...names].sort((a, b) => Number(really.includes(b)) - Number(really.includes(a)));
  const { mood, text } = verdict(counts, unit);
  return (
    <Panel title={region ? `Simulate failures in ${region}` : 'Simulate failures'} aside={pretended.length > 0 && <button type="button" onClick={() => onChange([])}>Clear</button>}>
      {byZone.length > 1 && <div class="lens zones" role="group" aria-label="Zones to treat as down">{byZone.map(([zone, members]) => checkbox(zone ? `zone ${zone}` : 'no zone', members))}</div>}
      <div class="lens" role="group" aria-label="Nodes to treat as down">{downFirst.map((name) => checkbox(name, [name]))}</div>
      <p aria-live="polite">{pretended.length ? <Sign mood={mood}>{text}</Sign> : 'Select what should fail. The cluster is not affected.'}</p>
    </Panel>
  );
}
