/** The fields of the audit log's record of a decision, and their bounds. */
import { printable } from '../printable.ts';
import type { AuditFact } from './policy-context.ts';
import type { Decision, PolicyRequest } from './policy-request.ts';

/**
 * A decision and the number of times it was made in one window. It is plain data, because it
 * crosses threads and is stored in the journal.
 */
export interface DecisionRecord {
  readonly decision: string;
  readonly allowed: boolean;
  readonly risk: Decision['risk'];
  readonly determining: readonly string[];
  readonly reasons: readonly string[];
  readonly policyHash: string;
  readonly request: PolicyRequest;
  readonly correlationId: string;
  /** The error code that the skill received. */
  readonly code?: string;
  /** The approval that was consumed. */
  readonly approval?: string;
  readonly count: number;
  /** Set if another node has made the decision, at that time, and was lost before it had replicated the record. */
  readonly recovered?: { readonly node: string; readonly atMs: number };
  /** The number of calls of each target, in a record of several. Its correlation ID is then empty. */
  readonly targets?: Readonly<Record<string, number>>;
}

const TEXT_MAX = 500;
const LIST_MAX = 20;

const short = (text: string): string => printable(text, TEXT_MAX);

/** Truncates a list and notes the omission in its last item. */
function shortList(texts: readonly string[]): readonly string[] {
  const kept = texts.slice(0, LIST_MAX).map(short);
  return texts.length > LIST_MAX ? [...kept, `… ${texts.length - LIST_MAX} more`] : kept;
}

type Attribute = PolicyRequest['attributes'][string];

function boundedValue(value: Attribute): Attribute {
  if (typeof value === 'string') return short(value);
  return typeof value === 'object' ? shortList(value) : value;
}

/** Returns the record of one decision. */
export function recordOf({
  decision,
  request,
  correlationId,
  code,
  approval,
}: AuditFact): DecisionRecord {
  const { principal, action, resource, attributes } = request;
  const bounded = Object.entries(attributes)
    .slice(0, LIST_MAX)
    .map(([name, value]) => [name, boundedValue(value)]);
  return {
    decision: decision.id,
    allowed: decision.allowed && code === undefined,
    risk: decision.risk,
    determining: shortList(decision.determining),
    reasons: shortList(decision.reasons),
    policyHash: decision.policyHash,
    request: {
      principal,
      action: short(action),
      resource: { type: resource.type, id: short(resource.id) },
      attributes: Object.fromEntries(bounded),
    },
    correlationId,
    code,
    approval,
    count: 1,
  };
}
