/** The triage labels, which sort failures by who can end them, and the playbook entry of each. */

export interface PlaybookEntry {
  readonly meaning: string;
  /** Who can usually end such a failure. */
  readonly owner: string;
  /** What to do, in order, beside the advice of the error code. */
  readonly steps: readonly string[];
}

/** The playbook entry of each triage label. */
export const PLAYBOOK = {
  request: {
    meaning: 'The request is malformed, or names something that does not exist.',
    owner: 'the caller',
    steps: [
      'Read the argument or the location in the message.',
      'Check that the request went to the right cluster and tenant.',
      'Correct the request. The same one fails again.',
    ],
  },
  code: {
    meaning: 'A workflow, an actor, a skill or a tool has a defect.',
    owner: 'the author of the code',
    steps: [
      'Find the source position and the version with `skein failures`.',
      'If the failures began with a deploy, follow `skein runbook bad-release`.',
      'Reproduce a run with `skein replay ID`, deploy a fix, and continue with `skein runs retry ID --new-code`. For an actor, follow `skein runbook failing-work`.',
    ],
  },
  model: {
    meaning: 'A language model did not do what it was asked to.',
    owner: 'the author of the prompt',
    steps: [
      'Read the prompts and the answers with `skein runs show ID --step STEP`.',
      'Change the prompt, the tools or the model.',
      'Try the change with `skein fork ID --from STEP`, which does not pay for the earlier calls again.',
    ],
  },
  limit: {
    meaning: 'The work needs more than a limit or a budget allows.',
    owner: 'the author of the code',
    steps: [
      'Compare the limit in the message with what `skein trace ID` shows.',
      'If the usage is unexpected, look for a loop or an oversized input before you raise the limit.',
      'Otherwise raise the limit or split the work, and retry.',
    ],
  },
  access: {
    meaning: 'A credential, a grant or an approval is missing or is not valid.',
    owner: 'the owner of the credential or the policy',
    steps: [
      'Find out from the message whether Skein or another service has refused.',
      'For a refusal by Skein, `skein audit` shows the decision.',
      'Renew the credential, or grant only what is missing, and retry.',
    ],
  },
  configuration: {
    meaning: 'A node or an application is not set up for this work.',
    owner: 'the operator',
    steps: [
      'Run `skein doctor`.',
      'Correct the setting that the message names, on every node, and retry.',
    ],
  },
  dependency: {
    meaning: 'A service outside Skein failed or refused the request.',
    owner: 'the owner of that service',
    steps: [
      'See in `skein failures` whether one service or all are affected. If all are, check the network of the nodes.',
      'Check the status of the service and of your account there.',
      'Once it has recovered, continue the failed runs with `skein runs retry`. Give the call a `retry` option, so that the next outage only delays it.',
    ],
  },
  capacity: {
    meaning: 'More work arrives than an actor, a tenant or the cluster can take.',
    owner: 'the operator',
    steps: [
      'Find the bottleneck with `skein top` and `skein alerts`.',
      'Slow the callers down, or add capacity. For a backlog, follow `skein runbook slow-consumer`.',
    ],
  },
  infrastructure: {
    meaning: 'A node, a connection or a store is unavailable.',
    owner: 'the operator',
    steps: [
      'Check `skein status` and `skein alerts`.',
      'Follow the runbook that the alert names. Runs resume without help.',
      'Repeat a request with the same idempotency key.',
    ],
  },
  conflict: {
    meaning: 'The state has changed, and no longer allows the operation.',
    owner: 'the caller',
    steps: ['Read the current state.', 'Repeat the operation only if it is still needed.'],
  },
  'in-doubt': {
    meaning: 'Skein cannot know whether an effect has happened.',
    owner: 'a person with access to the affected system',
    steps: [
      'Do not retry yet, because that can repeat the effect.',
      'Look for the effect in the affected system, and then follow the advice of the error code.',
    ],
  },
  integrity: {
    meaning: 'Data is damaged, or a result or a signature cannot be trusted.',
    owner: 'the operator',
    steps: [
      'Stop using the data or the result, and keep a copy as evidence.',
      'Collect the facts with `skein diagnose`.',
      'Restore the data, or execute the work again on nodes that you trust.',
    ],
  },
  deliberate: {
    meaning: 'A person or a rule has stopped the work on purpose.',
    owner: 'the person who stopped it',
    steps: [
      'Find out who did, and why, with `skein audit`.',
      'Resume the work only with their consent.',
    ],
  },
  bug: {
    meaning: 'Skein itself has a defect.',
    owner: 'the maintainers of Skein',
    steps: ['Report it with the correlation ID and the bundle that `skein diagnose` writes.'],
  },
} as const satisfies Record<string, PlaybookEntry>;

/** Sorts a failure by who can end it. */
export type TriageLabel = keyof typeof PLAYBOOK;
