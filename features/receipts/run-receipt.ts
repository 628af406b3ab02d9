/**
 * Builds a run receipt: signed hashes of what a run did. Anyone who has the data can verify it, and
 * the receipt does not reveal the data. A node that did not execute the run signs a history receipt,
 * which states only what the event history records.
 */

import { hash } from 'node:crypto';
import { join } from 'node:path';
import type { PeerAnswered } from '../../actors/index.ts';
import { hashOf } from '../../actors/index.ts';
import {
  canonicalJson,
  failure,
  type Journal,
  type NodeId,
  type Result,
  type StructuredOutcome,
  success,
} from '../../contracts/index.ts';
import type { RunTable } from '../../runs/index.ts';
import {
  type RecordedCall,
  type RunEvent,
  type RunRecording,
  readRun,
  recordingOf,
} from '../../runs/index.ts';
import type { Receipt, ReceiptQuery } from '../../runtime/index.ts';
import { keyIdOf, preAuthentication } from '../../skills/index.ts';
import { keyText, type NodeKey } from '../../transport/index.ts';
import { TransparencyLog } from './transparency-log.ts';
import { logNameOf, type Witnesses } from './witnesses.ts';

export interface RunSource {
  readonly journal: Journal;
  readonly runs: Pick<RunTable, 'find'>;
}

export interface Signer {
  readonly dataDir: string;
  readonly witnesses: Pick<Witnesses, 'key' | 'sign' | 'hasOthers'>;
}

const IN_TOTO = 'application/vnd.in-toto+json' as const;
const EXECUTION = 'https://skein.dev/receipt/v1';
/** A type of its own makes a verifier that does not know the difference reject the receipt. */
const HISTORY = 'https://skein.dev/history-receipt/v1';
const NO_COSIGNATURE =
  "no other node cosigned this node's transparency log; either they are unreachable, or the nodes' logs give the reason";

/** What a receipt states about a finished run, before it is signed. */
export interface RunFacts {
  readonly recording: RunRecording;
  readonly outcome: StructuredOutcome;
  readonly step: string | undefined;
  /** The node that executed the run, or its last part if it failed over. */
  readonly executor: NodeId;
  /** The hash of the recording. */
  readonly record: string;
  readonly calls: readonly RecordedCall[];
  readonly verified: readonly Verified[];
  readonly made: ReadonlyMap<string, Executor>;
}

/** Reads a finished run. Fails with RUN_NOT_FOUND, RUN_CONFLICT or ARGUMENT_INVALID, or as the journal does. */
export async function factsOf(
  { run, step }: ReceiptQuery,
  { journal, runs }: RunSource,
): Promise<Result<RunFacts>> {
  const recording = await recordingOf(run, journal, runs);
  if (!recording.ok) return recording;
  const { runId, outcome, calls } = recording.value;
  if (!outcome)
    return failure('RUN_CONFLICT', { runId, state: 'running', wish: 'issue a receipt for' });
  const steps = [...new Set(calls.map((call) => call.step))];
  if (step !== undefined && !steps.includes(step))
    return failure('ARGUMENT_INVALID', {
      argument: 'step',
      found: step,
      expected: steps.join(', '),
    });
  const events = await readRun(journal, runId);
  if (!events.ok) return events;
  const history = events.value.map(({ type, body }) => ({ type, ...(body as object) }) as RunEvent);
  const last = history.findLast(
    (event) => event.type === 'run.started' || event.type === 'run.resumed',
  );
  if (!last) return failure('RUN_NOT_FOUND', { runId });
  const { verified, made } = executorsIn(history);
  const isAsked = (of: { readonly step: string }): boolean =>
    step === undefined || of.step === step;
  return success({
    recording: recording.value,
    outcome,
    step,
    executor: last.node,
    record: hashOf(withoutInputs(recording.value)),
    calls: calls.filter(isAsked),
    verified: verified.filter(isAsked),
    made,
  });
}

/** Signs a receipt and adds it to the node's transparency log. Fails as that log does. */
export async function signReceipt(
  facts: RunFacts,
  { dataDir, witnesses }: Signer,
): Promise<Result<Receipt>> {
  const { key } = witnesses;
  const log = dataDir === 'memory' ? undefined : logNameOf(key.id);
  const envelope = signed(statementOf(facts, log, key), key);
  if (log === undefined) return success(envelope);
  const logged = openLog(dataDir, key);
  if (!logged.ok) return logged;
  const entry = hash('sha256', Buffer.from(envelope.payload, 'base64'), 'buffer');
  const proof = logged.value.prove(entry);
  if (!proof.ok) return proof;
  const cosignatures = await witnesses.sign(logged.value);
  return success({
    ...envelope,
    proof: `${proof.value}${cosignatures.map(({ line }) => line).join('')}`,
    ...(cosignatures.length > 0
      ? { witnesses: cosignatures.map(({ publicKey }) => publicKey) }
      : {}),
    ...(cosignatures.length === 0 && witnesses.hasOthers ? { lacks: NO_COSIGNATURE } : {}),
  });
}

/**
 * Opens the transparency log of everything that the node has signed. Fails with FILE_UNREADABLE or
 * FILE_UNWRITABLE.
 */
export const openLog = (dataDir: string, key: NodeKey): Result<TransparencyLog> =>
  TransparencyLog.open({
    folder: join(dataDir, 'receipts'),
    key: { ...key, name: logNameOf(key.id) },
  });

const placeOf = ({ step, call }: { readonly step: string; readonly call: number }) => ({
  step,
  call,
});

/**
 * The node that executed a call. `audited` means that the run's owner node re-executed it with the
 * same result.
 */
interface Executor {
  readonly by: string;
  readonly cpuMs: number;
  readonly audited?: true;
  readonly peer?: PeerAnswered;
  readonly verifiedBy?: readonly string[];
}

interface Verified {
  readonly step: string;
  readonly call: number;
  readonly agreeing: number;
  readonly replicas: number;
  readonly by: readonly string[];
  /** At least two replicas returned different values. */
  readonly disagreed?: true;
}

const nameOf = ({ step, call, attempt }: Pick<RecordedCall, 'step' | 'call' | 'attempt'>) =>
  `${step}/${call}/${attempt}`;

/**
 * Determines which node executed each part of a run. The run may have failed over between nodes.
 */
function executorsIn(history: readonly RunEvent[]) {
  let ownerNode = '';
  // The name of a remote thread starts with its node ID.
  const nodeOf = (thread: string): string => {
    const [node = ''] = thread.split('/');
    return node.startsWith('n-') ? node : ownerNode;
  };
  const made = new Map<string, Executor>();
  const verified: Verified[] = [];
  for (const event of history) {
    if (event.type === 'run.started' || event.type === 'run.resumed') ownerNode = event.node;
    if (event.type === 'attempt.failed')
      made.set(nameOf(event), { by: nodeOf(event.thread), cpuMs: event.usage.cpuMs });
    // An output without a thread was supplied for a failed attempt, which keeps its executor.
    if (event.type === 'attempt.succeeded' && event.thread === '' && made.has(nameOf(event)))
      continue;
    if (event.type === 'attempt.succeeded') {
      const { thread, usage, isAudited: audited, verifiedBy, peer } = event;
      const by = peer?.node ?? nodeOf(thread);
      made.set(nameOf(event), { by, cpuMs: usage.cpuMs, audited, verifiedBy, peer });
    }
    if (event.type !== 'step.verified') continue;
    const { step, call, agreeing, replicas, executions } = event;
    const by = [...new Set(executions.map(({ thread }) => nodeOf(thread)))];
    const values = new Set(
      executions.flatMap(({ outcome }) => /^[0-9a-f]{64}$/.exec(outcome) ?? []),
    );
    verified.push({
      step,
      call,
      agreeing,
      replicas,
      by,
      ...(values.size > 1 ? { disagreed: true } : {}),
    });
  }
  return { verified, made };
}

/** https://github.com/in-toto/attestation/blob/main/spec/v1/statement.md */
function statementOf(
  { recording, outcome, step, executor, record, calls, verified, made }: RunFacts,
  log: string | undefined,
  { id, publicKey }: NodeKey,
): object {
  const { runId, correlationId, tenant, plan, input, terms, startedAtMs } = recording;
  const { usage, attempts, elapsedMs } = outcome;
  const gave = step === undefined ? outcome : calls.findLast(({ result }) => result.ok)?.result;
  return {
    _type: 'https://in-toto.io/Statement/v1',
    subject: [
      {
        name: step === undefined ? runId : `${runId}/${step}`,
        digest: { sha256: hashOf(gave?.ok ? gave.value : null) },
      },
    ],
    predicateType: executor === id ? EXECUTION : HISTORY,
    predicate: {
      run: runId,
      correlationId,
      tenant,
      plan: plan.plan,
      outcome: outcome.ok ? 'OK' : outcome.error.code,
      startedAt: new Date(startedAtMs).toISOString(),
      elapsedMs,
      attempts,
      usage,
      node: { id, publicKey: keyText(publicKey) },
      ...(executor === id ? {} : { executedBy: executor }),
      // The policy hash covers the terms that the run was granted.
      hashes: { plan: hashOf(plan), input: hashOf(input), policy: hashOf(terms), record },
      calls: calls.map((call) => ({ ...callOf(call, recording), ...made.get(nameOf(call)) })),
      ...workflowOf(recording, step),
      verified,
      ...(terms.origin ? { forwardedBy: terms.origin.via } : {}),
      // Signing the name of the log makes a stripped inclusion proof detectable.
      ...(log === undefined ? {} : { log }),
    },
  };
}

/**
 * Returns what `skein export` writes, without the inputs of calls. Those follow from the rest, or
 * came from files that may change.
 */
const withoutInputs = ({ calls, waited = [], ...rest }: RunRecording): object => ({
  ...rest,
  calls: calls.map(({ input: _, ...call }) => call),
  waited: waited.map(({ input: _, ...call }) => call),
});

/** States which code ran, and every step that it issued, including children, timers and reused steps. */
function workflowOf({ workflow, skills }: RunRecording, only: string | undefined): object {
  if (!workflow) return {};
  const { name, code, steps, inputs } = workflow;
  const stated = steps
    .filter(({ step }) => only === undefined || step === only)
    .map(({ step, via, target, input, result }) => ({
      step,
      via,
      target,
      outcome: result && (result.ok ? 'OK' : result.error.code),
      hashes: { input: hashOf(input), ...(result?.ok && { output: hashOf(result.value) }) },
    }));
  const hashes = { package: skills[code]?.contentHash, inputs: hashOf(inputs) };
  return { workflow: { name, hashes, steps: stated } };
}

function callOf(call: RecordedCall, { skills }: RunRecording): object {
  const { attempt, skill, input, result, effects, command } = call;
  const { manifest, contentHash, peer } = skills[skill] ?? {};
  const named = peer ? `${peer}:${manifest?.name}` : `${manifest?.name}@${manifest?.version}`;
  return {
    ...placeOf(call),
    attempt,
    skill: command ? `${command.via} ${command.target}` : named,
    // The package is then the workflow that made the call.
    ...(command && { via: command.via }),
    outcome: result.ok ? 'OK' : result.error.code,
    hashes: {
      package: contentHash,
      // The input is unknown if it came from a file that has changed since.
      ...(input.ok ? { input: hashOf(input.value) } : {}),
      ...(result.ok ? { output: hashOf(result.value) } : {}),
      ...(effects ? { tape: hashOf(effects) } : {}),
    },
  };
}

/**
 * Signing is deterministic, so a statement has the same bytes and log position whenever it is
 * requested.
 */
function signed(statement: object, key: NodeKey): Receipt {
  const payload = Buffer.from(canonicalJson(statement));
  const sig = Buffer.from(key.sign(preAuthentication(IN_TOTO, payload))).toString('base64');
  return {
    payloadType: IN_TOTO,
    payload: payload.toString('base64'),
    signatures: [{ keyid: keyIdOf(key.publicKey), sig }],
  };
}
