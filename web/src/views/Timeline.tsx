// How did the others see this node, and when? Lanes that differ tell of a network that was cut.

import type { Sightings } from '../api/types';
import { clock, duration, stateName } from '../model/format';
import { lanesOf, windowOf, type Stretch } from '../model/lanes';
import { useAsked } from '../parts/asked';
import { NoReport, Panel, Refusal, Switch } from '../parts/basic';
import { adjust, place } from '../router';

const minute = 60_000;
const spans = { '10 min': 10 * minute, '1 h': 60 * minute, '1 day': 1440 * minute, all: Infinity };
type Span = keyof typeof spans;

const told = ({ look, from, to }: Stretch) => `${stateName(look)} from ${clock(from)}, for ${duration((to - from) / 1000)}`;

export function Timeline({ node }: { node: string }) {
  const { data, problem } = useAsked<Sightings>(`/v1/sightings?of=${encodeURIComponent(node)}`, 2000);
  const span = (place.value.query.past as Span) || '1 h';
  const now = Date.parse(data?.as_of ?? '');
  const { from, lanes } = windowOf(data ? lanesOf(data, node) : [], spans[span], now);
  return (
    <Panel title={`Liveness history of ${node}`} wide aside={<Switch label="Period" value={span} choices={(Object.keys(spans) as Span[]).map((value) => ({ value, label: value }))} onChange={(past) => adjust({ past })} />}>
      {!data ? <Refusal problem={problem} what="liveness history" /> : lanes.length === 0 ? <p class="quiet">No other nodes.</p> : (
        <div class="lanes">
          {lanes.map(({ observer, error, shares }) => (
            <div key={observer} class="lane">
              <b>{observer}</b>
              {error ? <NoReport node={observer} error={error} /> : (
                <div class="stretches" role="img" aria-label={shares.map(told).join('; ') || 'no observations'}>
                  {shares.map((stretch) => <i key={stretch.from} class={`see-${stretch.look}`} title={told(stretch)} style={{ left: `${stretch.left * 100}%`, width: `${stretch.width * 100}%` }} />)}
                </div>
              )}
            </div>
          ))}
          <p class="times"><time>{clock(from)}</time><span>{(['alive', 'slow', 'suspect', 'dead'] as const).map((look) => <span key={look}><i class={`see-${look}`} />{stateName(look)}</span>)}</span><time>{clock(now)}</time></p>
        </div>
      )}
    </Panel>
  );
}
