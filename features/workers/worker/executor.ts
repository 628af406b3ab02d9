/**
 * Executes orders on a worker. The cluster is not trusted either: its code runs only in the sandbox,
 * without capabilities, and within the worker's own limits.
 */
import {
  contractOf,
  type DelegationGuard,
  type Execution,
  failedExecution,
  hashOf,
  type Invocation,
  refusalByWorkers,
} from '../../../actors/index.ts';
import {
  DEFAULT_TENANT,
  type Failure,
  failure,
  keepNewest,
  LIMITS,
  type ResourceLimits,
  type Result,
  type SkillPackage,
  success,
} from '../../../contracts/index.ts';
import { checkManifest } from '../../../contracts/schemas.ts';
import { packageOf } from '../../../skills/index.ts';
import { NEEDS_PACKAGE, type Order, readOrder, replyBytesOf } from '../protocol.ts';
import { writeReply } from '../reply.ts';

export interface ExecutorParts {
  /** Executes a call in the worker's sandbox. Never rejects. */
  readonly invoke: (invocation: Invocation) => Promise<Execution>;
  readonly sign: DelegationGuard['sign'];
  /** The limits that the worker's operator has set. */
  readonly limits?: ResourceLimits | undefined;
  /** Returns true for a call whose output is to be falsified, which tests the cluster's spot checks. */
  readonly cheats?: (() => boolean) | undefined;
  /** Called after each call. */
  readonly onCall?: ((execution: Execution) => void) | undefined;
}

/** Packages stay in memory only, so a cluster cannot fill the worker's disk with them. */
const PACKAGES_MAX = 32;
/** Stands in for the seed and start time of an order that could not be read. */
const UNREAD = { seed: 'unread', startWallMs: 0 };

export class Executor {
  readonly #parts: ExecutorParts;
  /** By content hash, least recently used first. */
  readonly #packages = new Map<string, SkillPackage>();

  constructor(parts: ExecutorParts) {
    this.#parts = parts;
  }

  /** Returns the reply to an order. Never rejects. */
  async answer(text: string): Promise<string> {
    const order = readOrder(text);
    if (typeof order === 'string')
      return writeReply(failedExecution(refusal('the order', order), UNREAD, ''), null);
    const skill = order.package ? verifiedPackageOf(order) : this.#cached(order);
    if (!skill) return NEEDS_PACKAGE;
    const honest = await this.#execute(order, skill);
    const execution = honest.result.ok && this.#parts.cheats?.() ? falsified(honest) : honest;
    this.#parts.onCall?.(execution);
    const reply = writeReply(execution, this.#parts.sign(order.keeper, order, execution));
    if (Buffer.byteLength(reply) <= replyBytesOf(order.request.resources)) return reply;
    const tooLarge = refusal(order.skill.name, 'its effect log is too large to send');
    return writeReply(failedExecution(tooLarge, order.request, ''), null);
  }

  #cached({ skill }: Order): Result<SkillPackage> | undefined {
    const known = this.#packages.get(skill.contentHash);
    return known && success(known);
  }

  async #execute({ request }: Order, found: Result<SkillPackage>): Promise<Execution> {
    const { invoke, limits } = this.#parts;
    if (!found.ok) return failedExecution(found, request, '');
    const skill = found.value;
    keepNewest(this.#packages, skill.contentHash, skill, PACKAGES_MAX);
    const { input, grants, resources, seed, startWallMs, attempt, tape, sortsKeys } = request;
    const ceilings = [...(limits ? [limits] : []), { name: 'the cluster', resources }];
    const contract = contractOf(skill.manifest, { grants, ceilings });
    if (!contract.ok) return failedExecution(contract, request, '');
    const call = { skill, tenant: DEFAULT_TENANT, input, seed, startWallMs, attempt };
    return invoke({
      ...call,
      ...contract.value,
      ...(tape && { tape }),
      ...(sortsKeys && { sortsKeys }),
    });
  }
}

const refusal = (skill: string, reason: string): Failure =>
  failure('SKILL_REFUSED', { skill, reason });

/** The new output is derived from the hash of the right one, so it always differs. */
function falsified(execution: Execution): Execution {
  const output = `not ${execution.outputHash?.slice(0, 8)}`;
  return { ...execution, result: success(output), outputHash: hashOf(output) };
}

function verifiedPackageOf({
  skill: { name, contentHash },
  package: sent,
}: Order): Result<SkillPackage> {
  const manifest = checkManifest(sent?.manifest);
  if (!sent || !manifest.ok) return refusal(name, 'this release of Skein cannot read its manifest');
  if (Buffer.byteLength(sent.source) > LIMITS.skillSourceBytes)
    return refusal(name, `its source exceeds ${LIMITS.skillSourceBytes} bytes`);
  const skill = packageOf(manifest.value, sent.source);
  if (skill.contentHash !== contentHash) return refusal(name, 'it does not match its hash');
  return refusalByWorkers(skill) ?? success(skill);
}
