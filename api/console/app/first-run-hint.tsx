/** What a page says to a tenant that has no runs. */
import { useIsCustomer } from './customer.ts';

export function FirstRunHint() {
  return useIsCustomer() ? (
    <>
      No runs yet. Your code is under <a href="#/workflows">Workflows</a>.
    </>
  ) : (
    <>
      No runs yet. <a href="#/workflows">Start a workflow</a> or <a href="#/skills">try a skill</a>.
    </>
  );
}
