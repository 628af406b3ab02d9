/**
 * Guest source text: the `ctx.runs` of an actor. It is part of `ACTOR_TURN`, whose helpers it uses, and must not contain
 * line comments.
 */

/** Defines `runsOf`. Its argument adds one request to the output of the turn. */
export const ACTOR_RUNS = `
const workflowName = (workflow) => (isObject(workflow) ? workflow.name : workflow);
const runAddress = (run) => (isObject(run) ? { ...run, workflow: workflowName(run.workflow) } : run);

const runsOf = (ask) => ({
  start: (workflow, input, options) => ask({ action: 'start', workflow: workflowName(workflow), input, options }),
  signal: (run, name, value) => ask({ action: 'signal', run: runAddress(run), name, value }),
  cancel: (run) => ask({ action: 'cancel', run: runAddress(run) }),
  publish: (name, payload, options) => ask({ action: 'publish', name, payload, options }),
});
`;
