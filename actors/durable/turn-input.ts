/** Builds the input of a turn from the stored record of its actor. */
import { gt } from 'semver';
import type { SkillPackage, TurnInput } from '../../contracts/index.ts';
import { markedCause } from './read-only-turn.ts';
import type { DurableActorTurn, StoredActorState } from './turn-request.ts';

/** Identifies the code for which a record's fields have been checked. */
export const codeIdOf = ({ contentHash }: SkillPackage): string => contentHash.slice(-8);

export function turnInputOf(
  code: SkillPackage,
  { key, cause, earlierFields }: DurableActorTurn,
  { data, version: writtenBy, stateVersion, $fields }: Readonly<StoredActorState>,
  codeId: string = codeIdOf(code),
): TurnInput {
  const { version } = code.manifest;
  const isWrittenByNewer = writtenBy !== null && writtenBy !== version && gt(writtenBy, version);
  const isOtherCode = $fields?.code !== codeId;
  return {
    key,
    cause: markedCause(code.manifest, cause),
    version,
    state: data,
    writtenBy,
    stateVersion: stateVersion ?? null,
    ...(isOtherCode && { knownFields: $fields?.known ?? earlierFields ?? null }),
    ...(isWrittenByNewer && { isWrittenByNewer }),
  };
}
