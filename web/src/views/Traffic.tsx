// Requests and how long they take, for the cluster or one node.

import type { Fact } from '../api/types';
import { micros, rate } from '../model/format';
import { series, type Moment } from '../model/live';
import { Chart } from '../parts/Chart';

interface Props {
  moments: Moment[];
  facts: Fact[];
  node?: string;
}

export const marksOf = (facts: Fact[]) => facts.map((fact) => ({ at: Date.parse(fact.at), text: fact.text }));

export function Traffic({ moments, facts, node }: Props) {
  const times = moments.map((moment) => moment.at);
  const marks = marksOf(facts);
  const lines = (names: string[][], combine: 'sum' | 'max') =>
    names.map(([label, column], i) => ({ label, paint: `l-${i + 1}`, values: series(moments, column, node, combine) }));
  const latency = (kind: string) => lines([['p50', `${kind}_p50_us`], ['p99', `${kind}_p99_us`], ['p99.9', `${kind}_p999_us`]], 'max').map((line) => ({ ...line, values: line.values.map((value) => value || null) }));
  // Rejections include those of replicas, so a request can be in both lines.
  const failures = [['failed', 'failures', 'l-bad'], ['rejected', 'refusals', 'l-warning']]
    .map(([label, column, paint]) => ({ label, paint, values: series(moments, column, node) }))
    .filter(({ values }) => values.some(Boolean));
  return (
    <div class="traffic">
      <Chart title="Requests per second" times={times} lines={[...lines([['GET', 'get'], ['PUT', 'put'], ['DELETE', 'delete'], ['scan, query', 'scan']], 'sum'), ...failures]} format={rate} marks={marks} />
      <Chart title="GET latency" times={times} lines={latency('get')} format={micros} marks={marks} />
      <Chart title="PUT latency" times={times} lines={latency('put')} format={micros} marks={marks} />
    </div>
  );
}
