/**
 * Decides which node signs a run receipt. The request arrives at the run's owner, which may have
 * acquired the run after it finished. The owner then asks the node that executed it, and signs a
 * history receipt only if that node is unreachable or no longer has the same history.
 */
import Type from 'typebox';
import { checker, type NodeId, type Result, success } from '../../contracts/index.ts';
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import {
  type Receipt,
  type ReceiptQuery,
  WITNESS,
  type witnessActor,
} from '../../runtime/index.ts';
import { factsOf, type RunFacts, type RunSource, type Signer, signReceipt } from './run-receipt.ts';

export interface IssuerParts {
  readonly system: ActorSystem;
  /** Returns whether a node is a member that has not left or been declared dead. */
  readonly isMember: (node: NodeId) => boolean;
  /** The runs that this node owns. */
  readonly owned: RunSource;
  /** The node's own journal, which keeps copies of the runs that it executed. */
  readonly cached: RunSource;
  readonly signer: Signer;
}

/** The executing node may itself wait 2 s for its witnesses. */
const ASK_TIMEOUT_MS = 4_000;
const text = Type.String();
const checkRequest = checker(Type.Object({ run: text, step: Type.Optional(text), record: text }));
const checkReceipt = checker(
  Type.Object({
    payloadType: text,
    payload: text,
    signatures: Type.Array(Type.Object({ keyid: text, sig: text })),
  }),
);

/** Returns the receipt of a finished run that this node owns. Fails as `factsOf` and `signReceipt` do. */
export async function receiptOf(query: ReceiptQuery, parts: IssuerParts): Promise<Result<Receipt>> {
  const facts = await factsOf(query, parts.owned);
  if (!facts.ok) return facts;
  const original = await askExecutor(facts.value, parts);
  return original ? success(original) : signReceipt(facts.value, parts.signer);
}

/**
 * Serves an owner's request for the receipt of a run that this node executed. Returns null unless
 * the node's copy equals the owner's, because the run may have been retried or revoked since.
 */
export async function receiptAsExecutor(
  request: unknown,
  { system, cached, signer }: IssuerParts,
): Promise<Receipt | null> {
  const checked = checkRequest(request);
  if (!checked.ok) return null;
  const facts = await factsOf(checked.value, cached);
  if (
    !facts.ok ||
    facts.value.executor !== system.node ||
    facts.value.record !== checked.value.record
  )
    return null;
  const receipt = await signReceipt(facts.value, signer);
  return receipt.ok ? receipt.value : null;
}

async function askExecutor(
  { executor, recording, step, record }: RunFacts,
  { system, isMember }: IssuerParts,
): Promise<Receipt | undefined> {
  if (executor === system.node || !isMember(executor)) return undefined;
  const ref = system.refAt(`skein://${executor}/main/root/${WITNESS}`);
  if (!ref.ok) return undefined;
  const request = { run: recording.runId, record, ...(step === undefined ? {} : { step }) };
  const target = ref.value as RefOf<typeof witnessActor>;
  const asked = await system.ask(target, 'issue', request, { timeoutMs: ASK_TIMEOUT_MS });
  return asked.kind === 'answered' && checkReceipt(asked.value).ok
    ? (asked.value as Receipt)
    : undefined;
}
