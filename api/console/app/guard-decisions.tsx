import type { RunView } from 'skein/client';
import { guardDecisionText } from '../guard-decisions.ts';

/** Lists what the guards of a run have changed or stopped. */
export const GuardDecisions = ({ run: { guards = [] } }: { run: RunView }) =>
  [
    ...new Set(
      guards.map((each) => `Guard ${each.guard} in ${each.step} ${guardDecisionText(each)}`),
    ),
  ].map((text) => (
    <p key={text} class="waits">
      {text}
    </p>
  ));
