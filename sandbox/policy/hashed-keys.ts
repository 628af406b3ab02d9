/** Keeps a tenant's keys and file names out of the audit log, from which they could not be erased. */
import { hash } from 'node:crypto';
import type { DecisionRecord } from './audit-record.ts';

/** The types of the resources whose IDs the tenant chooses, and the attributes that hold such a name. */
const CHOSEN_IDS: readonly string[] = ['Key', 'Path', 'Memory'];
const CHOSEN_ATTRIBUTES: Readonly<Record<string, string>> = { ActorKind: 'key', Path: 'to' };

const hashed = (text: string): string => `sha256:${hash('sha256', text).slice(0, 16)}`;

/** The target of an API call of an actor is `KIND/KEY`. */
const hashedTarget = (target: string): string => target.replace(/(?<=\/).*/s, hashed);

export function withHashedKeys(record: DecisionRecord): DecisionRecord {
  const { request, correlationId, targets } = record;
  const { resource, attributes } = request;
  if (resource.type === 'Operation') {
    if (!resource.id.includes('Actor')) return record;
    const counts = Object.entries(targets ?? {}).map(([target, count]) => [
      hashedTarget(target),
      count,
    ]);
    return {
      ...record,
      correlationId: hashedTarget(correlationId),
      ...(targets && { targets: Object.fromEntries(counts) }),
    };
  }
  const name = CHOSEN_ATTRIBUTES[resource.type] ?? '';
  const value = attributes[name];
  const id = CHOSEN_IDS.includes(resource.type) ? hashed(resource.id) : resource.id;
  return {
    ...record,
    // A reason names the resource last, and may have been cut off within it.
    reasons:
      id === resource.id
        ? record.reasons
        : record.reasons.map((reason) =>
            reason.replace(new RegExp(`(?<= on ${resource.type} ).*`, 's'), id),
          ),
    request: {
      ...request,
      resource: { ...resource, id },
      attributes: typeof value === 'string' ? { ...attributes, [name]: hashed(value) } : attributes,
    },
  };
}
