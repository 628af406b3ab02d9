import { expect, it } from 'vitest';
import { Exemplars } from '../../../telemetry/exemplars.ts';

const TEXT = `# HELP runs_total Runs.
# TYPE runs_total counter
runs_total{code="OK"} 3
runs_total{code="TIMEOUT"} 1
# HELP seconds How long.
# TYPE seconds histogram
seconds_count{outcome="ok"} 3
seconds_sum{outcome="ok"} 7
seconds_bucket{outcome="ok",le="1"} 1
seconds_bucket{outcome="ok",le="5"} 3
seconds_bucket{outcome="ok",le="+Inf"} 3
`;

it('attaches the latest trace to each counter, and a matching trace to each bucket', () => {
  const exemplars = new Exemplars();
  const at = (trace: string, value: number) => ({ trace, value, atMs: 1_500 });
  exemplars.note('runs_total', ['code', 'TIMEOUT'], at('a', 1));
  exemplars.note('runs_total', ['code', 'TIMEOUT'], at('b', 1));
  for (const [trace, seconds] of Object.entries({ c: 0.5, d: 3, e: 4 }))
    exemplars.note('seconds', ['outcome', 'ok'], at(trace, seconds));
  expect(exemplars.openMetrics(TEXT)).toBe(`# HELP runs Runs.
# TYPE runs counter
runs_total{code="OK"} 3
runs_total{code="TIMEOUT"} 1 # {trace_id="b"} 1 1.5
# HELP seconds How long.
# TYPE seconds histogram
seconds_count{outcome="ok"} 3
seconds_sum{outcome="ok"} 7
seconds_bucket{outcome="ok",le="1"} 1 # {trace_id="c"} 0.5 1.5
seconds_bucket{outcome="ok",le="5"} 3 # {trace_id="e"} 4 1.5
seconds_bucket{outcome="ok",le="+Inf"} 3
# EOF
`);
});
