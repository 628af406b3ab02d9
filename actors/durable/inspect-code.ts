/** Asks the code of an actor what it can handle, and has it convert a state, without calling a handler. */
import {
  type ActorShape,
  checker,
  failure,
  type InspectionCause,
  type Json,
  LIMITS,
  type Mismatch,
  type Result,
  type SkillPackage,
  success,
  type TenantId,
  type TurnOutput,
} from '../../contracts/index.ts';
import { ReportedShapeSchema } from '../../contracts/schemas.ts';
import { contractOf } from '../resource-contract.ts';
import { askMsOf, callPool, type TurnDependencies } from './pool-call.ts';
import { codeIdOf } from './turn-input.ts';
import { actorName, readTurnOutput } from './turn-output.ts';
import type { StoredActorState } from './turn-request.ts';

/** The code of one version of an actor, as a tenant executes it. */
export interface ActorCode {
  readonly skill: SkillPackage;
  readonly tenant: TenantId;
}

const checkShape = checker(ReportedShapeSchema);
const NO_STATE: StoredActorState = { data: null, version: null };
/** The record has the data and its versions. */
const ENVELOPE_BYTES = '{"data":,"version":"1.0.0","stateVersion":1}'.length;
/** The key for which a description creates an initial state. */
export const SAMPLE_KEY = 'key';

/** Fails with SKILL_OUTPUT_INVALID, or with the errors of a skill call. */
export async function describeActor(
  code: ActorCode,
  deps: TurnDependencies,
): Promise<Result<ActorShape>> {
  const { name: skill, version: packageVersion, actor } = code.skill.manifest;
  const output = await inspect(code, { kind: 'describe' }, SAMPLE_KEY, NO_STATE, deps);
  if (!output.ok) return output;
  const shape = checkShape(output.value.reply);
  if (!shape.ok) return failure('SKILL_OUTPUT_INVALID', { skill, ...shape.mismatch });
  const methods = Object.keys(actor?.messages ?? {});
  return success({ ...shape.value, packageVersion, methods, writerId: codeIdOf(code.skill) });
}

/**
 * Returns a state as an earlier state version has it, or as the code's own. Nothing is stored. Fails with the errors of a
 * skill call.
 */
export async function convertState(
  code: ActorCode,
  {
    key,
    state,
    to,
  }: { readonly key: string; readonly state: StoredActorState; readonly to: number },
  deps: TurnDependencies,
): Promise<Result<StoredActorState>> {
  const output = await inspect(code, { kind: 'convert', to }, key, state, deps);
  if (!output.ok) return output;
  const { state: data, fields } = output.value;
  if (isTooLarge(data)) {
    const reason = `its migration to state version ${to} exceeds the limit of ${LIMITS.actorStateBytes} bytes`;
    return failure('VIRTUAL_STATE_INVALID', {
      actor: `${code.skill.manifest.name}/${key}`,
      reason,
    });
  }
  const known = fields && { $fields: { code: '', known: fields } };
  return success({ ...state, data, stateVersion: to, ...known });
}

/** Returns the record that a turn of this code would store for a state. Fails with VIRTUAL_STATE_INVALID, or with the errors of a skill call. */
export async function adoptState(
  code: ActorCode,
  key: string,
  data: Json,
  deps: TurnDependencies,
): Promise<Result<StoredActorState>> {
  const { name, version } = code.skill.manifest;
  const output = await inspect(code, { kind: 'adopt' }, key, { data, version }, deps);
  return adoptedRecord(actorName(name, key), output, version, codeIdOf(code.skill));
}

/** Returns the record for the output of an adoption. */
export function adoptedRecord(
  actor: string,
  inspected: Result<TurnOutput>,
  version: string,
  codeId: string,
): Result<StoredActorState> {
  const output = withValidValues(actor, inspected);
  if (!output.ok) {
    if (output.error.code !== 'SKILL_OUTPUT_INVALID') return output;
    const { pointer, found, expected } = output.error.details as Mismatch;
    const reason = `${pointer}: found ${found}, expected ${expected}`;
    return failure('VIRTUAL_STATE_INVALID', { actor, reason });
  }
  const { state, stateVersion, fields = [], summary } = output.value;
  return success({
    data: state as Json,
    version,
    ...(stateVersion !== undefined && { stateVersion }),
    $fields: { code: codeId, known: fields },
    ...(summary && { $summary: summary }),
  });
}

/** Code that meets an invalid value stops with an empty state, which must never be stored. */
function withValidValues(skill: string, output: Result<TurnOutput>): Result<TurnOutput> {
  const mismatch = output.ok && output.value.stopped?.output;
  return mismatch ? failure('SKILL_OUTPUT_INVALID', { skill, ...mismatch }) : output;
}

/** Whether the record of an actor could not hold this data. */
export const isTooLarge = (data: unknown): boolean =>
  Buffer.byteLength(JSON.stringify(data ?? null)) + ENVELOPE_BYTES > LIMITS.actorStateBytes;

/** The code gets no capability, because a dry run must have no effects. */
async function inspect(
  { skill, tenant }: ActorCode,
  cause: InspectionCause,
  key: string,
  state: StoredActorState,
  deps: TurnDependencies,
): Promise<Result<TurnOutput>> {
  const { capabilities: _, ...manifest } = skill.manifest;
  const contract = contractOf(manifest, deps.terms(tenant, skill));
  if (!contract.ok) return contract;
  const input: Json = {
    key,
    cause,
    version: manifest.version,
    state: state.data,
    writtenBy: state.version,
    stateVersion: state.stateVersion ?? null,
    knownFields: state.$fields?.known ?? null,
  };
  const task = `${tenant}/${manifest.name}/${key}#${cause.kind}`;
  const call = { skill, tenant, task, input, entry: { kind: 'actor' } } as const;
  const options = { trace: undefined, timeoutMs: askMsOf(skill) };
  const executed = await callPool(call, contract.value, deps, options);
  const result = executed.ok ? executed.value.execution.result : executed;
  if (!result.ok) return result;
  return withValidValues(manifest.name, readTurnOutput(manifest.name, result.value));
}
