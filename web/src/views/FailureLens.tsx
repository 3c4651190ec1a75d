// What if these nodes were down? Worked out here, from the lists; nothing is asked of the cluster.

import type { Tally } from '../model/ring';
import { count, plural } from '../model/format';
import { Panel, Sign } from '../parts/basic';

interface Props {
  names: string[];
  really: string[];
  pretended: string[];
  onChange: (names: string[]) => void;
  counts: Tally;
  region?: string;
}

function verdict(counts: Tally): { mood: 'good' | 'warning' | 'bad'; text: string } {
  const total = counts.full + counts.quorum + counts.unavailable;
  if (counts.unavailable) return { mood: 'bad', text: `${plural(counts.unavailable, 'arc')} of ${count(total)} would have no quorum.` };
  if (counts.quorum) return { mood: 'warning', text: `All keys would stay available; ${plural(counts.quorum, 'arc')} would be under-replicated.` };
  return { mood: 'good', text: 'All arcs would be fully replicated.' };
}

export function FailureLens({ names, really, pretended, onChange, counts, region }: Props) {
  const toggle = (name: string) => onChange(pretended.includes(name) ? pretended.filter((other) => other !== name) : [...pretended, name]);
  const { mood, text } = verdict(counts);
  return (
    <Panel title={region ? `Simulate failures in ${region}` : 'Simulate failures'} aside={pretended.length > 0 && <button type="button" onClick={() => onChange([])}>Clear</button>}>
      <div class="lens" role="group" aria-label="Nodes to treat as down">
        {names.map((name) => (
          <label key={name}>
            <input type="checkbox" checked={really.includes(name) || pretended.includes(name)} disabled={really.includes(name)} onChange={() => toggle(name)} />
            <span>{name}</span>
          </label>
        ))}
      </div>
      <p aria-live="polite"><Sign mood={mood}>{text}</Sign></p>
    </Panel>
  );
}
