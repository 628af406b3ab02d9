/**
 * The closed table of errors. Every failure that leaves a room has one of these codes; `docs/errors.md` is generated from
 * this table. To add one: add the row, run `npm run docs`.
 *
 * A row says what happened (`describe`), whether trying again can help, how a face shows it (HTTP status, exit code) and
 * what the reader can do (`advice`). Exit codes: 1 the outcome was a failure, 2 bad usage or input, 3 cluster not reached.
 */

import { CAPABILITY_ERRORS } from './capability-errors.ts';
import {
  actorFault,
  badInput,
  deadEnd,
  denied,
  type ErrorRow,
  effect,
  type Limit,
  lost,
  type Mismatch,
  mismatch,
  missing,
  over,
  overLimit,
  row,
  runFault,
  sandboxFault,
  skillFault,
  supervision,
  undelivered,
} from './error-row.ts';
import { FEDERATION_ERRORS } from './federation-errors.ts';
import { HTTP_ERRORS } from './http-errors.ts';
import { LEDGER_ERRORS } from './ledger-errors.ts';
import { NODE_ERRORS } from './node-errors.ts';
import { PACKAGE_ERRORS } from './package-errors.ts';
import { POLICY_ERRORS } from './policy-errors.ts';
import { STATE_ERRORS } from './state-errors.ts';

export type { ErrorCategory, ErrorRow } from './error-row.ts';

/** Every error: its words, its advice, its exit code and its HTTP status. */
export const ERROR_TABLE = {
  ARGUMENT_INVALID: badInput<Mismatch & { argument: string }>(
    (d) => `argument ${d.argument}: found ${d.found}, expected ${d.expected}`,
    'Correct the argument named in the message; `skein help` lists what each command takes.',
  ),
  ADDRESS_INVALID: badInput<{ address: string; expected: string }>(
    (d) => `${JSON.stringify(d.address)} is not an actor address: expected ${d.expected}`,
    'Write the address as skein://<node>/<thread>/<path>.',
  ),
  PLAN_INVALID: badInput<Mismatch>(
    mismatch,
    'Correct the plan at the place named; docs/plans.md shows every field.',
  ),
  RECORDING_INVALID: badInput<Mismatch>(
    mismatch,
    'Have it written again: `skein export ID`, with the same version of Skein.',
  ),
  RECEIPT_REFUSED: row(
    'input',
    422,
    1,
    'final',
  )<{ file: string; reason: string }>(
    (d) => `${d.file} proves nothing: ${d.reason}`,
    'Ask for it again where the run was: `skein receipt ID`.',
  ),
  MANIFEST_INVALID: badInput<Mismatch>(
    mismatch,
    'Correct skill.json at the place named; `skein skills init NAME` makes a whole one to compare with.',
  ),
  FAULT_PLAN_INVALID: badInput<Mismatch>(
    mismatch,
    'Correct the fault plan at the place named; docs/simulation.md shows every field.',
  ),
  CONFIG_INVALID: badInput<Mismatch>(mismatch, 'Correct the setting at the place named.'),
  INPUT_INVALID: badInput<Mismatch & { of: string }>(
    (d) => `input of ${d.of}: ${mismatch(d)}`,
    'Compare it with what the plan reads, or with the schema that `skein skills describe` prints.',
  ),
  MESSAGE_INVALID: badInput<{ actor: string; type: string; reason: string }>(
    (d) => `message ${d.type} to ${d.actor} is refused: ${d.reason}`,
    'Send plain values (structured data without functions) of the declared shape and size.',
  ),
  FRAME_INVALID: badInput<{ reason: string }>(
    (d) => `a frame was refused: ${d.reason}`,
    'The peer sent bytes that are no Skein frame of this wire version; compare versions with `skein status`.',
  ),
  FILE_UNREADABLE: badInput<{ file: string; reason: string }>(
    (d) => `${d.file} cannot be read: ${d.reason}`,
    'Check the path and its permissions.',
  ),
  SKILL_NOT_FOUND: missing<{ skill: string; nearest?: string; step?: string }>(
    (d) =>
      `${d.step ? `step ${d.step}: ` : ''}no skill matches ${d.skill}${d.nearest ? `; did you mean ${d.nearest}?` : ''}`,
    'List what the node holds with `skein skills ls`, or name a folder that contains skill.json.',
  ),
  REGISTRY_DAMAGED: row(
    'input',
    500,
    1,
    'final',
  )<{ file: string; reason: string }>(
    (d) => `${d.file} is not the package that was registered: ${d.reason}`,
    'Delete the file and register the skill again from its folder: `skein skills add`.',
  ),
  FILE_UNWRITABLE: row(
    'input',
    500,
    1,
    'final',
  )<{ file: string; reason: string }>(
    (d) => `cannot write ${d.file}: ${d.reason}`,
    'Check that the folder exists, belongs to you and has room.',
  ),
  RUN_NOT_FOUND: missing<{ runId: string }>(
    (d) => `no run ${d.runId}`,
    '`skein runs` lists those that there are; an ID is written whole. Each data directory has its own: check --data.',
  ),
  SCHEDULE_NOT_FOUND: missing<{ schedule: string }>(
    (d) => `no schedule ${d.schedule}`,
    'List them with `skein schedules`; they stand in the file of --schedules.',
  ),
  RUN_INTERRUPTED: row(
    'run',
    503,
    1,
    'final',
  )<{ runId: string; reason: string }>(
    (d) => `${d.runId} is not over: ${d.reason}`,
    'It goes on when its node starts again; `skein runs show ID` says how it stands.',
  ),
  SIGNAL_MISSED: runFault<{ step: string; signal: string }>(
    (d) => `step ${d.step}: no signal ${d.signal} came in time`,
    '`skein runs retry ID` waits for it anew; then `skein runs signal ID NAME` sends it.',
  ),
  TURNS_EXCEEDED: runFault<{ step: string; turns: number }>(
    (d) => `step ${d.step}: after ${d.turns} turns its skill still wants to use tools`,
    'Give the step more `turns`, or a smaller task; `skein runs show ID --step STEP` shows what it did.',
  ),
  RUN_CONFLICT: row(
    'run',
    409,
    1,
    'final',
  )<{ runId: string; state: string; wish: string }>(
    (d) =>
      `${d.runId} ${/^(succeeded|failed)$/.test(d.state) ? 'has' : 'is'} ${d.state}: there is nothing to ${d.wish}${d.wish === 'fork' ? ' before it is over' : d.state === 'paused' ? ', and `skein runs resume` lets it go on' : ''}`,
    '`skein runs show ID` says how it stands.',
  ),
  TRACE_NOT_FOUND: missing<{ correlationId: string }>(
    (d) => `nothing is known of ${d.correlationId}`,
    'Traces are kept as long as their runs; `skein traces` lists them.',
  ),

  MAILBOX_FULL: undelivered<{ actor: string; capacity: number; policy: string }>(
    (d) => `the mailbox of ${d.actor} is full (${d.capacity} messages, policy ${d.policy})`,
    'Send less, wait for answers, or raise the mailbox capacity of the actor.',
  ),
  STASH_FULL: undelivered<{ actor: string; capacity: number }>(
    (d) => `the stash of ${d.actor} is full (${d.capacity} messages)`,
    'Unstash earlier, or refuse work while the actor waits.',
  ),
  ACTOR_NOT_FOUND: deadEnd<{ actor: string }>(
    (d) => `there is no actor at ${d.actor}`,
    'The actor stopped or was never spawned; watch it to learn of its end.',
  ),
  ACTOR_STOPPED: deadEnd<{ actor: string }>(
    (d) => `${d.actor} stopped before it received the message`,
    'Watch the actor, or let its supervisor restart it.',
  ),
  STALE_INCARNATION: deadEnd<{ actor: string; sent: number; current: number }>(
    (d) => `${d.actor} is incarnation ${d.current} now; the message was for ${d.sent}`,
    'Take the new ref from whoever spawned the actor.',
  ),
  MESSAGE_UNHANDLED: deadEnd<{ actor: string; type: string; behaviour: string }>(
    (d) => `${d.actor} has no handler for ${d.type} in behaviour ${d.behaviour}`,
    'See which messages the actor takes, in its definition or the skill.json of its package.',
  ),
  DEADLINE_EXPIRED: row(
    'delivery',
    504,
    1,
    'retryable',
  )<{ actor: string; lateMs: number }>(
    (d) =>
      `the deadline passed ${Math.round(d.lateMs)} ms before ${d.actor} took the message; it was not run`,
    'Give the ask a longer deadline, or find out why the mailbox waits.',
  ),
  ASK_TIMEOUT: lost<{ actor: string; timeoutMs: number }>(
    (d) => `${d.actor} gave no answer in ${d.timeoutMs} ms; the work may or may not have happened`,
    'Ask again only if the work is idempotent.',
  ),
  DEADLOCK: lost<{ actors: string }>(
    (d) => `actors wait for each other: ${d.actors}`,
    'Let one of them tell instead of ask, or always ask in the same order. `skein logs --level warn` says when it began.',
  ),
  THREAD_LOST: lost<{ thread: string; reason: string }>(
    (d) => `thread ${d.thread} was lost (${d.reason}); the work may or may not have happened`,
    'The supervisor starts it again; ask again only if the work is idempotent.',
  ),
  PEER_LOST: lost<{ peer: string; reason: string }>(
    (d) => `the link to ${d.peer} is over (${d.reason}); the work may or may not have happened`,
    'Ask again only if the work may be done twice; `skein runs` shows what a run did.',
  ),
  ACTOR_PRIVATE: row(
    'delivery',
    403,
    1,
    'final',
  )<{ actor: string }>(
    (d) => `${d.actor} takes no messages from other nodes`,
    'Ask the node itself, or an actor of yours on it; the node’s own parts are reached from within.',
  ),
  PEER_AWAY: undelivered<{ peer: string }>(
    (d) => `there is no way to ${d.peer} now: the bus is away, and so is every direct link`,
    'Nothing was sent. Send again when NATS is back, or let messages wait: `whileAway: park`.',
  ),
  LINK_CLOSED: undelivered<{ thread: string }>(
    (d) => `there is no link to thread ${d.thread}`,
    'The thread is starting, restarting or gone; `skein status` shows which.',
  ),
  SYSTEM_STOPPING: undelivered<{ thread: string }>(
    (d) => `the actor system on ${d.thread} is shutting down and takes no new work`,
    'Send to another node, or wait for the restart.',
  ),

  ACTOR_FAILED: actorFault<{ actor: string; type: string; reason: string }>(
    (d) => `${d.actor} failed while it handled ${d.type}: ${d.reason}`,
    'Read the log of the correlation ID; the supervisor has acted on the failure.',
  ),
  NAME_TAKEN: actorFault<{ actor: string }>(
    (d) => `${d.actor} exists already`,
    'Choose another name, or leave the name out to have one made.',
  ),
  SPAWN_FAILED: actorFault<{ actor: string; reason: string }>(
    (d) => `${d.actor} could not be started: ${d.reason}`,
    'Correct the actor or its arguments; an actor on another thread needs `module`.',
  ),

  RESTART_INTENSITY_EXCEEDED: supervision<{
    supervisor: string;
    maxRestarts: number;
    windowMs: number;
    reason: string;
  }>(
    (d) =>
      `${d.supervisor} gave up: more than ${d.maxRestarts} restarts in ${d.windowMs} ms; last reason: ${d.reason}`,
    'Repair what fails first; the report lists every failure in the window.',
  ),
  THREAD_START_FAILED: row(
    'supervision',
    500,
    1,
    'retryable',
  )<{ thread: string; reason: string }>(
    (d) => `thread ${d.thread} did not start: ${d.reason}`,
    'Check memory and the module that the thread loads.',
  ),

  SKILL_THREW: skillFault<{
    skill: string;
    name: string;
    message: string;
    at?: string;
    stack?: string;
    /** Of a service, when the error has one. */
    status?: number;
  }>(
    (d) => `${d.skill} threw ${d.name}: ${d.message}${d.at === undefined ? '' : ` (${d.at})`}`,
    'This is the skill’s own error; `skein replay ID` repeats it here, in a debugger too. With `retryable: true`, or a `status` of 429 or 500 and more, `retry` in a plan repeats it.',
  ),
  SKILL_REFUSED: skillFault<{ skill: string; reason: string }>(
    (d) => `${d.skill} was refused when it was loaded: ${d.reason}`,
    'A skill is one ES module with a default export and no imports of host modules.',
  ),
  SKILL_NEVER_SETTLED: skillFault<{ skill: string }>(
    (d) => `${d.skill} can never settle: it waits for a promise that nothing will resolve`,
    'Await only promises of ctx, or promises that the skill resolves itself.',
  ),
  SKILL_CPU_EXCEEDED: overLimit<Limit>(
    over('cpu time'),
    'Do less in one call, host calls included (each costs about 0.2 ms), or ask for more cpuMs in the manifest.',
  ),
  SKILL_WALL_EXCEEDED: row(
    'sandbox',
    504,
    1,
    'retryable',
  )<Limit>(
    over('time to wait for answers'),
    'What the skill waited for was slow; retry, or ask for more wallMs in the manifest.',
  ),
  SKILL_HEAP_EXCEEDED: overLimit<Limit>(
    over('memory'),
    'Hold less at once, or ask for more memoryMiB in the manifest.',
  ),
  SKILL_INPUT_TOO_LARGE: overLimit<Limit>(
    over('the input'),
    'Ask for more inputBytes in the manifest, send less, or split it: see forEach.chunkBytes.',
  ),
  SKILL_OUTPUT_TOO_LARGE: overLimit<Limit>(
    over('the output'),
    'Return less, or ask for more outputBytes in the manifest.',
  ),
  SKILL_OUTPUT_INVALID: skillFault<{
    skill: string;
    pointer: string;
    found: string;
    expected: string;
  }>(
    (d) => `output of ${d.skill}: ${d.pointer || '/'}: found ${d.found}, expected ${d.expected}`,
    'Return plain JSON data that fits the output schema of the manifest.',
  ),
  HOST_CALLS_EXCEEDED: overLimit<Limit>(
    over('host calls'),
    'Call the host less often, or ask for more hostCalls or hostCallsPerSecond.',
  ),
  LOG_EXCEEDED: overLimit<Limit>(
    over('the log'),
    'Log less, or ask for more logBytes in the manifest.',
  ),
  SANDBOX_DIED: row(
    'sandbox',
    500,
    1,
    'retryable',
  )<{ skill: string; exit: string }>(
    (d) => `the host process of ${d.skill} died (${d.exit}); only this call was hurt`,
    'Retry; a skill that does this repeatedly is quarantined.',
  ),
  SKILL_QUARANTINED: row(
    'sandbox',
    503,
    1,
    'final',
  )<{ skill: string; tenant: string; deaths: number; untilMs: number }>(
    (d) =>
      `${d.skill} does not run until ${new Date(d.untilMs).toISOString()}: its process died ${d.deaths} times within minutes`,
    '`skein logs` says how it died. Once it is mended it runs at once: a changed skill is another one.',
  ),
  SANDBOX_UNAVAILABLE: sandboxFault<{ reason: string }>(
    (d) => `no sandbox host is available: ${d.reason}`,
    'If a host failed to start, run `skein doctor`. Otherwise wait for running work to finish, or allow more hosts.',
  ),
  SANDBOX_UNSUPPORTED: row(
    'sandbox',
    500,
    1,
    'final',
  )<{ reason: string }>(
    (d) => `the sandbox cannot be trusted on this machine: ${d.reason}`,
    'Use a supported Node and an intact install of Skein (docs/install.md); `skein doctor` names what is missing.',
  ),
  SANDBOX_LEVEL_UNREACHED: row(
    'sandbox',
    500,
    1,
    'final',
  )<{ missing: readonly string[]; layer: string; how: string }>(
    (d) =>
      `the sandbox level is strict, and this machine lacks ${d.missing.join(', ')}; for ${d.layer}: ${d.how}`,
    'Add what is missing with the command in the message, or start the node with --sandbox-level best.',
  ),
  CONDITION_FAILED: runFault<{ step: string; when: string; reason: string }>(
    (d) => `step ${d.step}: its condition ${d.when} has no answer: ${d.reason}`,
    'Correct `when` in the plan; has(steps.fetch.price) asks whether something is there.',
  ),
  UNDO_FAILED: runFault<{ step: string; reason: string; why: string }>(
    (d) => `what ${d.step} did is not taken back: ${d.reason}; the run had failed before: ${d.why}`,
    'What it did is still there, and so may be what the steps before it did. `skein runs retry ID` goes on taking it back.',
  ),
  EFFECT_REPEATED: runFault<{ steps: readonly string[]; from: string }>(
    (d) =>
      `from ${d.from} on, ${d.steps.join(', ')} would be done once more, and may have changed something outside`,
    '`--yes`, by HTTP `mayRepeat`, does it all the same; `from` with a later step does less again.',
  ),
  TAPE_DIVERGED: skillFault<{ skill: string; at: number; found: string; expected: string }>(
    (d) =>
      `re-execution of ${d.skill} left its tape at effect ${d.at}: found ${d.found}, expected ${d.expected}`,
    'The skill is not deterministic: its effects differ for the same input.',
  ),
  TAPE_MISSING: skillFault<{ skill: string; reason: string }>(
    (d) => `a call of ${d.skill} cannot be repeated: ${d.reason}`,
    'What a record keeps for replays: docs/replay.md.',
  ),

  CAPABILITY_DENIED: denied<{ capability: string; reason: string }>(
    (d) => `capability ${d.capability} is denied: ${d.reason}`,
    'It takes three: `capabilities` in skill.json, `grants` in the plan, and the operator’s policy where there is one.',
  ),
  HOST_CALL_INVALID: denied<{ capability: string; reason: string }>(
    (d) => `call of ${d.capability} is refused: ${d.reason}`,
    'Pass the arguments that skein/skill declares.',
  ),
  EGRESS_REFUSED: denied<{ url: string; reason: string }>(
    (d) => `egress to ${d.url} is refused: ${d.reason}`,
    'Name the exact host and port where it is missing; private addresses need `privateAddresses: true` in the grant.',
  ),
  EGRESS_FAILED: effect<{ url: string; reason: string }>(
    (d) => `request to ${d.url} failed: ${d.reason}`,
    'The other side did not answer well; a retry may help.',
  ),
  EGRESS_TIMEOUT: effect<{ url: string; timeoutMs: number }>(
    (d) => `request to ${d.url} gave no answer in ${d.timeoutMs} ms`,
    'The other side is slow; retry, or allow a longer timeoutMs.',
  ),
  EGRESS_TOO_LARGE: skillFault<{ url: string; maxBytes: number }>(
    (d) => `${d.url} was asked, and its answer is larger than ${d.maxBytes} bytes`,
    'Ask for less (a page, a range), or for more with maxBytes as far as the grant allows.',
  ),
  HTTP_STATUS: effect<{ url: string; status: number; retryAfterMs?: number }>(
    ({ url, status, retryAfterMs: waitMs }) =>
      `${url} answered with status ${status}${waitMs === undefined ? '' : ` and wants ${waitMs / 1_000} s of rest`}`,
    'The service is not well; a retry may help.',
  ),

  STEP_SKIPPED: runFault<{ step: string; because: string }>(
    (d) => `step ${d.step} was not run because ${d.because}`,
    'Look at the step it waited for.',
  ),
  REFERENCE_UNRESOLVED: runFault<{ step: string; reference: string; reason: string }>(
    (d) => `step ${d.step}: reference ${d.reference} gives nothing: ${d.reason}`,
    'Compare the reference with the output of the step it names.',
  ),
  BUDGET_EXCEEDED: runFault<Limit & { budget: string; of?: string; left?: number; next?: number }>(
    ({ budget, limit, unit, used, left = 0, next = 0, of = 'the run' }) =>
      left > 0
        ? `${of} has ${Math.floor(left)} of ${limit} ${unit}${unit === budget ? '' : ` ${budget}`} left, and its next call may take ${Math.ceil(next)}`
        : `${of} has used up its budget of ${limit} ${unit}${unit === budget ? '' : ` ${budget}`}${used === undefined ? '' : `: ${used}`}`,
    'Raise the budget in the plan, or let it do less; `skein runs retry ID` gives it once more.',
  ),
  RUN_CANCELLED: runFault<{ reason: string }>(
    (d) => `the run was cancelled: ${d.reason}`,
    'Start it again.',
  ),
  VERIFICATION_DISAGREED: runFault<{ step: string; quorum: number; hashes: readonly string[] }>(
    (d) => `step ${d.step}: no ${d.quorum} executions agree; hashes ${d.hashes.join(', ')}`,
    'The skill is not deterministic, or an executor lies: compare the outputs by hash.',
  ),
  DELEGATION_REFUSED: row(
    'run',
    503,
    1,
    'retryable',
  )<{ node: string; reason: string }>(
    (d) => `node ${d.node} does not take the call: ${d.reason}`,
    'Another node is asked by itself; `skein status` shows what each holds and how full it is.',
  ),
  DELEGATION_FAILED: row(
    'run',
    503,
    1,
    'retryable',
  )<{ skill: string; reason: string }>(
    (d) => `no node does ${d.skill}: ${d.reason}`,
    '`skein status` shows who is ready: another node has to be, hold the skill and have the labels of the step. `skein audit --denied` shows whom stakes, limits or disputes keep out.',
  ),
  DELEGATION_UNKNOWN: runFault<{ skill: string; node: string; reason: string }>(
    (d) =>
      `nobody knows whether node ${d.node} did ${d.skill}, which may be done once only (${d.reason})`,
    'See in the outside world whether it was done. `skein runs retry ID` does it again, with `--output JSON` it counts as done.',
  ),
  ANSWER_DOUBTED: row(
    'run',
    503,
    1,
    'retryable',
  )<{ node: string; skill: string; found: 'wrong' | 'unproven' | 'unsigned' }>(
    (d) =>
      d.found === 'wrong'
        ? `node ${d.node} answered ${d.skill} wrongly: done again here, it gives something else. That node is not asked for it again`
        : `what node ${d.node} answered ${d.skill} is not taken: ${d.found === 'unsigned' ? 'it has not signed for it' : 'done again here, it came to nothing that could be compared'}`,
    '`skein dispute` lists the answers that were shown to be wrong. One that is not there accuses nobody: often the skill gives something else each time.',
  ),
  VERIFICATION_UNAVAILABLE: row(
    'run',
    503,
    1,
    'retryable',
  )<{ step: string; reason: string }>(
    (d) => `step ${d.step} could not be verified: ${d.reason}`,
    'Replicas met a limit or were lost, and nobody is accused: retry; a skill that comes close to its cpuMs needs more in its manifest.',
  ),

  ...FEDERATION_ERRORS,
  ...LEDGER_ERRORS,
  ...PACKAGE_ERRORS,
  ...POLICY_ERRORS,
  ...STATE_ERRORS,
  ...CAPABILITY_ERRORS,
  ...HTTP_ERRORS,
  ...NODE_ERRORS,
} as const;

/** The code of an error, which programs can count on. */
export type ErrorCode = keyof typeof ERROR_TABLE;
/** The facts that an error of each code carries. */
export type ErrorDetails = {
  [C in ErrorCode]: (typeof ERROR_TABLE)[C] extends ErrorRow<infer D> ? D : never;
};
