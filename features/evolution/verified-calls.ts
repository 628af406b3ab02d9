/**
 * Calls one package for many inputs, in runs whose calls verifiers re-execute. The results are read
 * from the runs' signed receipts, which also show that the intended code ran.
 */
import { hash } from 'node:crypto';
import { answerMsOf, hashOf } from '../../actors/index.ts';
import { verifyReceipt } from '../../bin/verify-receipt.mjs';
import {
  type ErrorCode,
  failure,
  type Json,
  type Plan,
  type SkeinError,
  type StructuredOutcome,
  valueIn,
} from '../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
import type { EvolutionHost, GrantedVersion } from './host.ts';

interface Agreement {
  /** The number of executions that returned the output. */
  readonly executions: number;
  /** The operators whose workers were among them. */
  readonly confirmedBy: readonly string[];
}

export type CallResult = { readonly cpuMs: number } & (
  | ({ readonly output: Json; readonly error?: undefined } & Agreement)
  | { readonly error: { readonly code: ErrorCode; readonly message: string } }
);

/** Who executes each call. */
export interface Verifiers {
  /** The executions of each call. On workers, each belongs to another operator. */
  readonly replicas: number;
  readonly onWorkers: boolean;
}

export interface Calls {
  /** In the order of the inputs. */
  readonly results: readonly CallResult[];
  /** The hash of each run's receipt, by run ID. */
  readonly receipts: Readonly<Record<string, string>>;
}

/** The part of a receipt's call that scoring reads. */
interface ReceiptCall {
  readonly call: number;
  readonly outcome: 'OK' | ErrorCode;
  readonly cpuMs?: number;
  readonly by: string;
  /** The node has re-executed a worker's call. */
  readonly audited?: true;
  /** The other workers that got the same output. */
  readonly verifiedBy?: readonly string[];
  readonly hashes: { readonly package: string; readonly output?: string };
}

/** A run stays far below the limits on its duration and on the size of its input. */
const BATCH = { calls: 200, bytes: 512 * 1_024 };
const IN_FLIGHT = 8;
/** Workers that answer as slowly as they may without being demoted delay a run by this long at most. */
const WORKER_DELAY_MS = 300_000;

/** These failures say nothing about a version, and would only repeat for its other calls. */
const isOfWorkers = ({ code }: SkeinError): boolean =>
  code === 'DELEGATION_FAILED' || code === 'FUNDS_SHORT';

/** @throws the error of a failed run, such as VERIFICATION_DISAGREED, as a `SkeinException` */
export async function callEach(
  host: EvolutionHost,
  version: GrantedVersion,
  inputs: readonly Json[],
  { replicas, onWorkers }: Verifiers,
): Promise<Calls> {
  const { name, version: number, resources } = version.skill.manifest;
  const checks = onWorkers
    ? { place: { worker: true }, verify: { operators: replicas } }
    : { verify: { replicas, quorum: replicas } };
  // A call waits once for its worker, and once for the verifiers.
  const callMs = 2 * answerMsOf({ cpuMs: resources?.cpuMs ?? DEFAULT_RESOURCES.cpuMs });
  const inTime = IN_FLIGHT * Math.floor(WORKER_DELAY_MS / callMs);
  const callsMax = onWorkers ? Math.min(BATCH.calls, inTime) : BATCH.calls;
  const plan: Plan = {
    plan: `score ${name}@${number}`,
    // Its failures are intended, so planners and the console's overview leave it out.
    labels: { experiment: 'evolution' },
    grants: version.grants,
    steps: [
      {
        id: 'score',
        skill: version.target,
        forEach: { items: '${input.inputs}', inFlight: IN_FLIGHT },
        input: '${item}',
        mayFail: true,
        retry: { attempts: 3 },
        ...checks,
      },
    ],
  };
  const results: CallResult[] = [];
  const receipts: Record<string, string> = {};
  const operators = new Map<string, string>();
  // A worker may connect or leave during a run, so the list is read before and after each one.
  const readOperators = async (): Promise<void> => {
    for (const { node, operator } of onWorkers ? await host.workers() : [])
      operators.set(node, operator);
  };
  const agreementOf = ({ by, audited, verifiedBy = [] }: ReceiptCall): Agreement => {
    if (!onWorkers) return { executions: replicas, confirmedBy: [] };
    // A result without either check is the node's own.
    const workers = audited || verifiedBy.length > 0 ? [by, ...verifiedBy] : [];
    const executions = Math.max(1, workers.length + (audited ? 1 : 0));
    return { executions, confirmedBy: workers.map((worker) => operators.get(worker) ?? worker) };
  };
  await readOperators();
  for (const batch of batchesOf(inputs, callsMax)) {
    if (results.length > 0) host.note(`  ${name}: ${results.length} of ${inputs.length} calls`);
    const isFatal = onWorkers ? isOfWorkers : undefined;
    const outcome: StructuredOutcome = await host.execute(plan, { inputs: batch }, isFatal);
    const outputs = valueIn(outcome) as readonly Json[];
    await readOperators();
    const receipt = await host.receipt(outcome.runId);
    const calls: readonly ReceiptCall[] = verifyReceipt(receipt).predicate.calls;
    // The last attempt of a call replaces the earlier ones.
    const last = new Map(calls.map((call) => [call.call, call]));
    results.push(
      ...outputs.map((output, at) => resultOf(output, last.get(at), version, agreementOf)),
    );
    receipts[outcome.runId] = hash('sha256', Buffer.from(receipt.payload, 'base64'));
  }
  return { results, receipts };
}

/** The receipt tells a failed call from a skill that returned an object with an `error`. */
function resultOf(
  output: Json,
  call: ReceiptCall | undefined,
  { skill, target }: GrantedVersion,
  agreementOf: (call: ReceiptCall) => Agreement,
): CallResult {
  const tampered = (reason: string): never =>
    valueIn(failure('PACKAGE_TAMPERED', { package: target, reason }));
  if (call?.hashes.package !== skill.contentHash)
    return tampered('its content changed while it was being scored');
  const { outcome, cpuMs = 0 } = call;
  if (outcome !== 'OK')
    return { cpuMs, error: { code: outcome, message: String(Object(output).error?.message) } };
  return call.hashes.output === hashOf(output)
    ? { cpuMs, output, ...agreementOf(call) }
    : tampered("an output differs from the one in its run's receipt");
}

function* batchesOf(inputs: readonly Json[], callsMax: number): Generator<readonly Json[]> {
  let batch: Json[] = [];
  let bytes = 0;
  for (const input of inputs) {
    const size = Buffer.byteLength(JSON.stringify(input));
    if (batch.length === callsMax || (batch.length > 0 && bytes + size > BATCH.bytes)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(input);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
