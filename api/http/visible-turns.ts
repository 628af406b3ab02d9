/** Hides the turns of actor types that a caller may not see, such as those that the embedding program has not exposed. */
import { type Result, success } from '../../contracts/index.ts';
import type { ActorTypes } from '../../runtime/index.ts';
import { OF_TURN, partKindOf, type SpanRecord } from '../../telemetry/index.ts';
import { viewerOf } from './actor-inspection.ts';
import type { Session } from './operation.ts';

/** An operator sees every turn. Fails as the list of actor types does. */
export async function withVisibleTurns(
  { node, caller }: Session,
  spans: readonly SpanRecord[],
): Promise<Result<readonly SpanRecord[]>> {
  const viewer = viewerOf(caller);
  const turns = spans.filter((span) => partKindOf(span) === 'turn');
  if (viewer.isOperator || turns.length === 0) return success(spans);
  const visible = await node.post<ActorTypes>('/v1/actor-queries/types', viewer);
  if (!visible.ok) return visible;
  const kinds = new Set<unknown>(visible.value.types.map(({ kind }) => kind));
  const hidden = new Set<unknown>(
    turns
      .filter(({ attributes }) => !kinds.has(attributes['skein.kind']))
      .map(({ spanId }) => spanId),
  );
  return success(spans.filter(({ attributes }) => !hidden.has(attributes[OF_TURN])));
}
