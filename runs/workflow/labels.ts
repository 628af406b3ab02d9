/** Applies the changes that a workflow makes to its own labels. */
import Type from 'typebox';
import { checker, failure, type Json, type Result, success } from '../../contracts/index.ts';
import { isReservedLabel, PlanSchema, refuseReservedLabels } from '../../contracts/schemas.ts';

type Labels = Readonly<Record<string, string>>;

const checkChanges = checker(Type.Record(Type.String(), Type.Unknown()));
const checkLabels = checker(PlanSchema.properties.labels);

const select = (labels: Labels, isReserved: boolean): Labels =>
  Object.fromEntries(
    Object.entries(labels).filter(([name]) => isReservedLabel(name) === isReserved),
  );

/** Returns the labels that Skein has set in `labels`, and all others from `own`. */
export const withOwnLabels = (labels: Labels, own: Labels): Labels => ({
  ...select(own, false),
  ...select(labels, true),
});

/** Marks a run that has inherited its parent's labels, and so passes its own on. */
const INHERITS_LABEL = 'skein/inherits-labels';

/** Returns the labels that a child gets from its parent. Without the option, it follows the parent's own start. */
export const labelsForChild = (parent: Labels, inherits = INHERITS_LABEL in parent): Labels =>
  inherits ? { ...select(parent, false), [INHERITS_LABEL]: 'true' } : {};

/** Returns the labels after a call of `ctx.setLabels`. Fails with ARGUMENT_INVALID. */
export function changeLabels(labels: Labels, given: Json): Result<Labels> {
  const changes = checkChanges(given);
  if (!changes.ok) return failure('ARGUMENT_INVALID', { argument: 'labels', ...changes.mismatch });
  const reserved = refuseReservedLabels(changes.value);
  if (reserved) return reserved;
  const merged = Object.entries({ ...select(labels, false), ...changes.value });
  const own = checkLabels(Object.fromEntries(merged.filter(([, value]) => value !== null)));
  return own.ok
    ? success(withOwnLabels(labels, own.value))
    : failure('ARGUMENT_INVALID', { argument: 'labels', ...own.mismatch });
}
