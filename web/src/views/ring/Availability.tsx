// The headline above a ring, and the figure in its center.

import type { JSX } from 'preact';
import { availabilityText, downText, type Partition } from '../../model/availability';
import { count, plural } from '../../model/format';
import type { Ring, Tally } from '../../model/ring';
import { Sign } from '../../parts/basic';

/** The actual state. Simulated failures do not change it. */
export function Headline({ model, down, counts, unit }: { model: Ring; down: string[]; counts: Tally; unit: Partition }): JSX.Element {
  const failed = downText(model.nodes, model.zones, down);
  return (
    <h1 class="headline" aria-live="polite">
      <Sign mood={counts.unavailable ? 'bad' : 'good'}>{availabilityText(counts, unit)}</Sign> {failed && <Sign mood="warning">{failed}</Sign>}
    </h1>
  );
}

interface CenterProps {
  counts: Tally;
  unit: Partition;
  /** The partition to name instead of the counts. */
  selected: number | null;
  simulated: boolean;
  region?: string;
}

export function Center({ counts, unit, selected, simulated, region }: CenterProps): JSX.Element {
  const available = counts.full + counts.quorum;
  const notes = [...(selected === null ? [`of ${plural(available + counts.unavailable, unit)}`, 'available'] : []), region && `in ${region}`, simulated && '(simulated)'];
  return (
    <>
      {selected !== null && <text class="middle-small" y="-14">{unit}</text>}
      <text class="middle" y={selected === null ? -4 : 10}>{selected ?? count(available)}</text>
      {notes.filter(Boolean).map((note, line) => <text key={line} class="middle-small" y={(selected === null ? 9 : 23) + 10 * line}>{note}</text>)}
    </>
  );
}
