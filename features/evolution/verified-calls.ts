/**
 * Calls one package for many inputs, in runs whose calls verifiers re-execute. The results are read
 * from the runs' signed receipts, which also show that the intended code ran.
 */
import { hash } from 'node:crypto';
import { hashOf } from '../../actors/index.ts';
import { verifyReceipt } from '../../bin/verify-receipt.mjs';
import {
  type ErrorCode,
  failure,
  type Json,
  type Plan,
  type StructuredOutcome,
  valueIn,
} from '../../contracts/index.ts';
import type { EvolutionHost, GrantedVersion } from './host.ts';

export type CallResult = { readonly cpuMs: number } & (
  | { readonly output: Json; readonly error?: undefined }
  | { readonly error: { readonly code: ErrorCode; readonly message: string } }
);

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
  readonly hashes: { readonly package: string; readonly output?: string };
}

/** A run stays far below the limits on its duration and on the size of its input. */
const BATCH = { calls: 200, bytes: 512 * 1_024 };

/**
 * @param replicas executions of each call, all of which must agree
 * @throws the error of a failed run, such as VERIFICATION_DISAGREED, as a `SkeinException`
 */
export async function callEach(
  host: EvolutionHost,
  version: GrantedVersion,
  inputs: readonly Json[],
  replicas: number,
): Promise<Calls> {
  const { name, version: number } = version.skill.manifest;
  const plan: Plan = {
    plan: `score ${name}@${number}`,
    // Its failures are intended, so planners and the console's overview leave it out.
    labels: { experiment: 'evolution' },
    grants: version.grants,
    steps: [
      {
        id: 'score',
        skill: version.target,
        forEach: { items: '${input.inputs}' },
        input: '${item}',
        mayFail: true,
        retry: { attempts: 3 },
        verify: { replicas, quorum: replicas },
      },
    ],
  };
  const results: CallResult[] = [];
  const receipts: Record<string, string> = {};
  for (const batch of batchesOf(inputs)) {
    if (results.length > 0) host.note(`  ${name}: ${results.length} of ${inputs.length} calls`);
    const outcome: StructuredOutcome = await host.execute(plan, { inputs: batch });
    const outputs = valueIn(outcome) as readonly Json[];
    const receipt = await host.receipt(outcome.runId);
    const calls: readonly ReceiptCall[] = verifyReceipt(receipt).predicate.calls;
    // The last attempt of a call replaces the earlier ones.
    const last = new Map(calls.map((call) => [call.call, call]));
    results.push(...outputs.map((output, at) => resultOf(output, last.get(at), version)));
    receipts[outcome.runId] = hash('sha256', Buffer.from(receipt.payload, 'base64'));
  }
  return { results, receipts };
}

/** The receipt tells a failed call from a skill that returned an object with an `error`. */
function resultOf(
  output: Json,
  call: ReceiptCall | undefined,
  { skill, target }: GrantedVersion,
): CallResult {
  const tampered = (reason: string): never =>
    valueIn(failure('PACKAGE_TAMPERED', { package: target, reason }));
  if (call?.hashes.package !== skill.contentHash)
    return tampered('its content changed while it was being scored');
  const { outcome, cpuMs = 0 } = call;
  if (outcome !== 'OK')
    return { cpuMs, error: { code: outcome, message: String(Object(output).error?.message) } };
  return call.hashes.output === hashOf(output)
    ? { cpuMs, output }
    : tampered("an output differs from the one in its run's receipt");
}

function* batchesOf(inputs: readonly Json[]): Generator<readonly Json[]> {
  let batch: Json[] = [];
  let bytes = 0;
  for (const input of inputs) {
    const size = Buffer.byteLength(JSON.stringify(input));
    if (batch.length === BATCH.calls || (batch.length > 0 && bytes + size > BATCH.bytes)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(input);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
