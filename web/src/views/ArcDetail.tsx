// One arc: who keeps it, why these, and what it can do now.

import type { OverviewNode, Phase } from '../api/types';
import { listed, plural } from '../model/format';
import type { Figure } from '../model/figures';
import type { Classes } from '../model/paint';
import { choose, tokens, walk, type ArcState, type Ring } from '../model/ring';
import { Panel, Sign, type Mood } from '../parts/basic';

interface Props {
  model: Ring;
  arc: number;
  list: number[];
  paint: Classes;
  /** What the ring is coloured by, if that is a number. */
  figure: Figure | null;
  write: ((value: number | undefined) => string) | null;
  state: ArcState;
  nodes: OverviewNode[];
  down: Set<string>;
  phase?: Phase;
  next?: string;
}

export const stateWords: Record<ArcState, { mood: Mood; word: string; meaning: string }> = {
  full: { mood: 'good', word: 'healthy', meaning: 'All replicas are up.' },
  quorum: { mood: 'warning', word: 'quorum', meaning: 'A majority of replicas is up; reads and writes succeed.' },
  unavailable: { mood: 'bad', word: 'no quorum', meaning: 'No majority is up. Quorum requests fail; sloppy writes go to fallback nodes.' },
};

const phaseWords: Record<Phase, string> = {
  before: 'Waiting to move in the running change.',
  write_both: 'Moving: writes go to the old and new replicas while data is copied.',
  read_new: 'Copied: reads use the new replicas.',
  after: 'Moved.',
};

/** Why the walk took these nodes. */
export function reason(model: Ring, arc: number, n: number): string {
  const order = walk(model, arc);
  const chosen = choose(order, model.zones, n);
  const skipped = order.slice(0, order.indexOf(chosen[chosen.length - 1])).filter((met) => !chosen.includes(met));
  const steps = chosen.slice(1).map(({ node, steps: on }) => `${model.nodes[node]} (${plural(on, 'arc')} away)`);
  const first = `${model.nodes[chosen[0].node]} owns this arc`;
  const rest = steps.length ? `. Next clockwise: ${listed(steps)}` : '';
  const passed = skipped.length ? `. ${listed(skipped.map(({ node }) => model.nodes[node]))} ${skipped.length > 1 ? 'were' : 'was'} skipped for zone diversity` : '';
  return `${first}${rest}${passed}.`;
}

export function ArcDetail({ model, arc, list, paint, figure, write, state, nodes, down, phase, next }: Props) {
  const [first, last] = tokens(arc, model.arcs);
  const { mood, meaning } = stateWords[state];
  return (
    <Panel title={`Arc ${arc}`} aside={<code title="tokens">{first.slice(0, 6)}…{last.slice(0, 6)}</code>}>
      <ol class="replicas">
        {list.map((node, replica) => {
          const name = model.nodes[node];
          const known = nodes.find((other) => other.name === name);
          const word = down.has(name) ? 'down' : (known?.state ?? 'alive');
          return (
            <li key={name}>
              <i class={`swatch ${paint(arc, node)}`} /><b>{name}</b>
              <span>{replica ? `replica ${replica + 1}` : 'owner'}{model.zones[node] && `, zone ${model.zones[node]}`}{figure && `, ${write!(figure(arc, node))}`}</span>
              <Sign mood={word === 'down' ? 'bad' : word === 'suspect' ? 'warning' : 'good'}>{word}</Sign>
            </li>
          );
        })}
      </ol>
      <p><Sign mood={mood}>{meaning}</Sign></p>
      <p class="quiet">{reason(model, arc, list.length)}</p>
      {phase && phase !== 'after' && <p>{phaseWords[phase]}{next && next !== model.nodes[list[0]] && ` Next owner: ${next}.`}</p>}
    </Panel>
  );
}
