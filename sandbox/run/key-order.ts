/**
 * Decides in which order a skill sees the keys of objects. Earlier releases sorted them, and their runs
 * and effect logs replay only in that order.
 */
import { hasSortedKeys, type Json, withSortedKeys } from '../../contracts/index.ts';
import type { EffectTape } from './effect-log.ts';
import type { RunRequest } from './run-request.ts';

type Request = Pick<RunRequest, 'input' | 'entry' | 'tape' | 'sortsKeys'>;

const isSorting = ({ tape, sortsKeys }: Request): boolean =>
  tape ? !tape.keepsOrder : sortsKeys === true;

/** The state of an actor has never been sorted, and the inputs of a workflow are text. */
const hasSortableInput = ({ entry }: Request): boolean =>
  entry?.kind !== 'actor' && entry?.kind !== 'workflow';

/** Returns an answer of a host call as the skill gets it. */
export const deliveredValue = (request: Request, value: Json): Json =>
  isSorting(request) ? withSortedKeys(value) : value;

export const deliveredInput = (request: Request): Json =>
  hasSortableInput(request) ? deliveredValue(request, request.input) : request.input;

/** Marks an effect log that would replay differently with sorted keys. */
export function withKeyOrder(request: Request, tape: EffectTape): EffectTape {
  if (isSorting(request)) return tape;
  const isSorted =
    (!hasSortableInput(request) || hasSortedKeys(request.input)) &&
    tape.effects.every(({ answer }) => !answer?.ok || hasSortedKeys(answer.value));
  return isSorted ? tape : { ...tape, keepsOrder: true };
}
