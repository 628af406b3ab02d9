/**
 * Exports a dispute as a file from which a third party can verify it. The file relies only on the
 * accused node's signature over the call and its result.
 */

import Type from 'typebox';
import type { Question } from '../../actors/index.ts';
import { hashOf, QuestionSchema, resourcesOf } from '../../actors/index.ts';
import {
  type Clock,
  type CorrelationId,
  checker,
  DEFAULT_TENANT,
  failure,
  type Journal,
  type Json,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { checkManifest, invalidJson } from '../../contracts/schemas.ts';
import { grantsPolicy, revealsSecret, type Sandbox } from '../../sandbox/index.ts';
import { packageOf } from '../../skills/index.ts';
import { Contents, loadValue, type StoredValue } from '../../store/index.ts';
import { nodeIdOf } from '../../transport/index.ts';
import type { Evidence } from './jobs.ts';
import { type Claim, ClaimSchema, hasValidSignature } from './ledger/claims.ts';
import type { Dispute } from './ledger/tables.ts';
import { questionHash } from './question-hash.ts';
import { findWrongResults } from './spot-checks.ts';

/** The evidence file that `skein dispute ID` writes. */
export interface DisputeFile extends Pick<SkillPackage, 'manifest' | 'source'> {
  readonly format: typeof FORMAT;
  readonly claim: Claim;
  readonly question: Question;
  readonly answer: Json;
}

/** The verdict on the accused node's result, and the result of executing the call locally. */
export interface Ruling {
  readonly verdict: 'wrong' | 'right' | 'unproven';
  readonly here: Result<Json> | undefined;
}

const FORMAT = 'skein dispute 1';
const check = checker(
  Type.Object({
    format: Type.Literal(FORMAT),
    claim: ClaimSchema,
    question: QuestionSchema,
    answer: Type.Unknown(),
    manifest: Type.Unknown(),
    source: Type.String(),
  }),
);

/**
 * Evidence has its own streams. Among the values of runs, where earlier releases stored it, it
 * would expire with any run that has the same value.
 */
const EVIDENCE_EVENT = 'evidence.apart';
type Reader = Pick<Journal, 'read'>;
const evidenceReader = (journal: Reader): Reader => ({
  ...journal,
  read: (stream, range) => journal.read(`evidence/${stream}`, range),
});
const evidenceJournal = (journal: Journal): Journal => ({
  ...journal,
  ...evidenceReader(journal),
  append: (stream, ...rest) => journal.append(`evidence/${stream}`, ...rest),
});

/** Stores the evidence for a dispute, unless a secret was revealed to the call. */
export async function storeEvidence(
  id: string,
  { question, value: answer, skill: { manifest, source } }: Evidence,
  journal: Journal,
  clock: Clock,
): Promise<void> {
  const isSecret =
    manifest.capabilities?.secret?.reveal && question.tape.effects.some(revealsSecret);
  if (isSecret) return;
  // The package is stored separately, because many disputes share one.
  const parts = [
    { manifest, source },
    { question, answer },
  ];
  const kept = parts.map((part) =>
    new Contents(evidenceJournal(journal), clock).store(part as unknown as Json),
  );
  await Promise.all(kept.map(({ written }) => written));
  const events = kept.map(({ stored }) => ({ type: EVIDENCE_EVENT, body: stored }));
  await journal.append(`dispute/${id}`, events, { expectedStreamSequence: 0 });
}

export async function disputeFileOf(
  { id, claim, skill }: Dispute,
  journal: Reader,
): Promise<Result<DisputeFile>> {
  const kept = await journal.read(`dispute/${id}`);
  if (!kept.ok) return kept;
  const reason =
    'a secret was revealed to the call, or the node stopped before it had stored the evidence';
  if (kept.value.length === 0) return failure('TAPE_MISSING', { skill, reason });
  const file = { format: FORMAT, claim };
  for (const { type, body } of kept.value) {
    const part = await loadValue(
      body as StoredValue,
      type === EVIDENCE_EVENT ? evidenceReader(journal) : journal,
    );
    if (!part.ok) return part;
    Object.assign(file, part.value);
  }
  return success(file as DisputeFile);
}

/**
 * Returns the file if the accused node's signature covers all of it, and otherwise a description of
 * the problem.
 */
export function readDispute(given: unknown): DisputeFile | string {
  if (invalidJson(given) || !check(given).ok) return 'the file was not written by `skein dispute`';
  const file = given as DisputeFile;
  const { claim, question, answer, manifest, source } = file;
  const isSigned =
    hasValidSignature(claim) && nodeIdOf(Buffer.from(claim.key, 'base64url')) === claim.node;
  if (!isSigned) return `${claim.node} did not sign the claim`;
  if (claim.limitTouched) return `${claim.node} reported that the call hit a resource limit`;
  if (questionHash(question) !== claim.question) return `${claim.node} signed for a different call`;
  if (hashOf(answer) !== claim.result) return `${claim.node} signed for a different result`;
  if (packageOf(manifest, source).contentHash !== question.package)
    return 'the skill is not the one that was called';
  // The author of the file may have invented the accused node too, so the manifest is untrusted.
  if (!checkManifest(manifest).ok || manifest.sandbox === false)
    return 'the skill does not run in the sandbox';
  const limits: Readonly<Record<string, number>> = { ...resourcesOf(manifest) };
  const isWithin = Object.entries(question.resources).every(
    ([name, has]) => has <= (limits[name] ?? 0),
  );
  return isWithin ? file : 'the call has higher resource limits than its skill';
}

/**
 * Re-executes the call from its effect log, as the spot check did. No external service is
 * contacted.
 */
export async function verifyDispute(
  { claim, question, manifest, source }: DisputeFile,
  sandbox: Pick<Sandbox, 'queue'>,
): Promise<Ruling> {
  const queue = sandbox.queue(DEFAULT_TENANT, resourcesOf(manifest));
  const { seed, startWallMs } = question.tape;
  const call = {
    skill: packageOf(manifest, source),
    tenant: DEFAULT_TENANT,
    seed,
    startWallMs,
    correlationId: claim.question.slice(0, 32) as CorrelationId,
    attempt: 1,
    effects: {},
  };
  let here: Ruling['here'];
  const { known, wrong } = await findWrongResults(question, [claim.result], async (asked) => {
    const execution = await queue.run({ ...call, ...asked, policy: grantsPolicy(asked.grants) });
    here ??= execution.result;
    return execution;
  });
  queue.close();
  return {
    verdict: wrong.length > 0 ? 'wrong' : known === claim.result ? 'right' : 'unproven',
    here,
  };
}
