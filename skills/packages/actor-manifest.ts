/** Derives the manifest of an actor that `defineDurableActor` defines. */

import type { AnyDurableActor } from '../../contracts/authoring/actor/index.ts';
import {
  failure,
  plainCopy,
  type Result,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { checkManifest } from '../../contracts/schemas.ts';

/** The fields of a definition that its manifest is made of. */
export const MANIFEST_FIELDS = [
  'kind',
  'description',
  'version',
  'packageVersion',
  'capabilities',
  'guards',
  'limits',
  'readOnly',
  'resident',
  'passivateAfterIdleMs',
] as const;

/** The options whose names differ from their places in a manifest. */
const OPTION_NAMES: Readonly<Record<string, string>> = {
  name: 'kind',
  version: 'packageVersion',
  resources: 'limits',
};

/**
 * Returns the manifest of a definition, of which it reads only data and the names of the methods.
 * Fails with MANIFEST_INVALID and a pointer to the option.
 */
export function manifestOfActor(definition: AnyDurableActor, file?: string): Result<SkillManifest> {
  const { kind, version = 1, resident = true, passivateAfterIdleMs } = definition;
  const methods = Object.keys(definition.methods ?? {});
  const readOnly = Array.isArray(definition.readOnly) ? definition.readOnly : [];
  const copied = plainCopy({
    name: kind,
    version: definition.packageVersion ?? (Number.isInteger(version) ? `${version}.0.0` : version),
    description: definition.description ?? 'A durable actor.',
    input: false,
    output: false,
    actor: {
      messages: Object.fromEntries(
        methods.map((name) => [
          name,
          { input: true, readOnly: readOnly.includes(name) || undefined },
        ]),
      ),
      resident,
      passivateAfterIdleMs,
    },
    capabilities: definition.capabilities,
    guards: definition.guards,
    resources: definition.limits,
  });
  const checked = copied.ok ? checkManifest(copied.value) : copied;
  if (checked.ok) return success(checked.value);
  const pointer = checked.mismatch.pointer.replace(/\w+/, (name) => OPTION_NAMES[name] ?? name);
  return failure('MANIFEST_INVALID', { ...checked.mismatch, pointer, ...(file ? { file } : {}) });
}
