// The properties of a bucket, with its warnings and the progress of a running change.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { bucketPath } from '../../api/client';
import type { Bucket } from '../../api/types';
import { count, unknown } from '../../model/format';
import { fieldText, propertiesOf } from '../../model/properties';
import { useAsked } from '../../parts/asked';
import { Panel, Refusal, Sign } from '../../parts/basic';
import { may } from '../../session';
import { mayWrite } from '../../state';
import { BucketForm } from './BucketForm';

const refresh_ms = 3000;

export function Properties({ bucket, onChanged }: { bucket: string; onChanged: () => void }): JSX.Element {
  const { data, problem, again } = useAsked<Bucket>(bucketPath('/v1/buckets', bucket), refresh_ms);
  const [open, setOpen] = useState(false);
  const saved = () => {
    setOpen(false);
    again();
    onChanged();
  };
  if (!data) return <Panel title="Properties"><Refusal problem={problem} what="bucket properties" /></Panel>;
  if (open) return <Panel title="Properties"><BucketForm bucket={data} onSaved={saved} onCancel={() => setOpen(false)} /></Panel>;
  const { change, warnings = [] } = data;
  return (
    <Panel title="Properties" aside={mayWrite.value && may('bucket_admin', bucket) && <button type="button" onClick={() => setOpen(true)}>Edit properties</button>}>
      <dl class="property-list">
        {propertiesOf(data).map(({ name, help }) => <div key={name} title={help}><dt>{name}</dt><dd>{fieldText(data, name) || unknown}</dd></div>)}
      </dl>
      {!data.configured && <p class="quiet">This bucket uses the cluster's defaults.</p>}
      {change && <p>{change.aborting ? 'Rolling back' : 'Changing'} to n={change.n}, r={change.r}, w={change.w}: {count(change.arcs_done)} of {count(change.arcs)} arcs done.</p>}
      {warnings.map((warning) => <p key={warning}><Sign mood="warning">{warning}</Sign></p>)}
    </Panel>
  );
}
