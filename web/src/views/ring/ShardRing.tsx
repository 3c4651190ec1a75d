// The shards of a strong bucket on the ring. Each covers an equal range of tokens, with its leader in the outer band.

import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { bucketPath } from '../../api/client';
import type { Located, RingDocument, Shard } from '../../api/types';
import { countStates, isDown, shardState, shardVoters } from '../../model/availability';
import { bytes } from '../../model/format';
import { classesOf, defaultMode, paintNodes, type Classes } from '../../model/paint';
import { ringPieces } from '../../model/pieces';
import { ringOf, tokens, turn, type Ring as Model } from '../../model/ring';
import { inTokenOrder } from '../../model/shards';
import { useAsked, type Asked } from '../../parts/asked';
import { Panel, Refusal, Sign } from '../../parts/basic';
import { Ring } from '../../ring/Ring';
import { adjust, href, place } from '../../router';
import { overview } from '../../state';
import { FailureLens } from '../FailureLens';
import { LocatedKey } from '../Locate';
import { Center, Headline } from './Availability';
import { Legend } from './Legend';

const refresh_ms = 2000;

function ShardDetail({ shard, position, total, model, paint, down }: { shard: Shard; position: number; total: number; model: Model; paint: Classes; down: string[] }) {
  const [first, last] = tokens(position, total);
  const state = (name: string) => (down.includes(name) ? <Sign mood="bad">down</Sign> : shard.lagging?.includes(name) ? <Sign mood="warning">behind</Sign> : <Sign mood="good">alive</Sign>);
  return (
    <Panel title={`Shard ${shard.shard}`} aside={<code title="tokens">{first.slice(0, 6)}…{last.slice(0, 6)}</code>}>
      <ol class="replicas">
        {shardVoters(shard, model.nodes).filter((node) => node >= 0).map((node) => (
          <li key={node}>
            <i class={`swatch ${paint(position, node)}`} /><b>{model.nodes[node]}</b>
            <span>{model.nodes[node] === shard.leader ? 'leader' : 'follower'}{model.zones[node] && `, zone ${model.zones[node]}`}</span>
            {state(model.nodes[node])}
          </li>
        ))}
      </ol>
      <p>{shard.leader ? `Term ${shard.term}${shard.bytes ? `, ${bytes(shard.bytes)}` : ''}.` : <Sign mood="bad">No leader: reads and writes fail.</Sign>}</p>
      {!!shard.learners?.length && <p>Being copied to {shard.learners.join(', ')}.</p>}
    </Panel>
  );
}

/** A shard can span regions, whose zones may have equal names. */
function clusterModel(document: RingDocument): Model {
  const qualify = (document.regions?.length ?? 0) > 1;
  return { ...ringOf(document), zones: document.nodes.map(({ region, zone }) => [qualify && region, zone].filter(Boolean).join('/')) };
}

/** `tools` are shown above the ring. */
export function ShardRing({ document, bucket, located, tools }: { document: RingDocument; bucket: string; located: Asked<Located>; tools: ComponentChildren }): JSX.Element {
  const { query } = place.value;
  const { data, problem } = useAsked<{ shards: Shard[] }>(bucketPath('/v1/shards', bucket), refresh_ms);
  const [hovered, setHovered] = useState<number | null>(null);
  const [pretended, setPretended] = useState<string[]>([]);
  const [only, setOnly] = useState(-1);
  const toolbar = <div key="tools" class="tools">{tools}<a href={href('data', { bucket, tab: 'shards' })}>Open bucket</a>{(problem || !data) && <Refusal problem={problem} what="strong buckets" />}</div>;
  if (!data || problem) return <div class="ring-view">{toolbar}</div>;

  const shards = inTokenOrder(data.shards);
  const model = clusterModel(document);
  const failed = (overview.value?.nodes ?? []).filter(isDown).map(({ name }) => name);
  const down = [...failed, ...pretended];
  const statesWith = (names: string[]) => shards.map((shard) => shardState(shard, model.nodes, names));
  const states = statesWith(down);
  const voters = shards.map((shard) => shardVoters(shard, model.nodes));
  const n = Math.max(1, ...voters.map((list) => list.length));
  const paint = paintNodes(defaultMode(model.nodes.length), model);
  const classes: Classes = (shard, node) => (node < 0 || down.includes(model.nodes[node]) ? 'p-down' : classesOf(paint)(shard, node));
  const pieces = ringPieces(voters, (shard, node) => (only < 0 || paint.entry(shard, node) === only ? classes(shard, node) : 'p-dim'), n);
  const position = hovered ?? shards.findIndex(({ shard }) => shard === Number(query.shard ?? located.data?.shard));
  const selected = shards[position] ? position : null;
  const describe = (at: number) => `shard ${shards[at].shard}: ${voters[at].map((node) => model.nodes[node]).join(', ')}`;
  return (
    <div class="ring-view">
      <Headline model={model} down={failed} counts={countStates(statesWith(failed))} unit="shard" />
      {toolbar}
      <div class="stage">
        <Ring
          pieces={pieces} arcs={shards.length} n={n} states={states} label={`Shards of ${bucket}`} describe={describe}
          arc={selected} paints={selected === null ? [] : voters[selected].map((node) => classes(selected, node))}
          hand={located.data && turn(located.data.token)} marked={shards.map(({ state }) => state === 'moving' || state === 'incoming')}
          onHover={setHovered} onPick={(at) => adjust({ bucket, shard: shards[at].shard, key: undefined })}
        >
          <Center counts={countStates(states)} unit="shard" selected={selected === null ? null : shards[selected].shard} simulated={pretended.length > 0} />
        </Ring>
        <Legend paint={paint} only={only} onOnly={setOnly} down={down} />
      </div>
      <div class="side">
        {query.key && <LocatedKey name={query.key} located={located} />}
        {selected !== null ? <ShardDetail shard={shards[selected]} position={selected} total={shards.length} model={model} paint={classes} down={down} /> : (
          <Panel title="Reading the ring"><p>Each shard of {bucket} is a Raft group for one range of tokens. The outer band shows its leader, and the inner bands its followers.</p></Panel>
        )}
        <FailureLens names={model.nodes} zones={model.zones} unit="shard" really={failed} pretended={pretended} onChange={setPretended} counts={countStates(states)} />
      </div>
    </div>
  );
}
