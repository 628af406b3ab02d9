/** Where uploaded source files define their workflows and actors, so that a refusal can name a line. */
import Type, { type Static } from 'typebox';
import type { SourcePosition } from './parse-sources.ts';

const place = { line: Type.Integer({ minimum: 1 }), column: Type.Integer({ minimum: 1 }) };

export const DefinitionSiteSchema = Type.Object({
  kind: Type.Enum(['workflow', 'actor']),
  /** Absent if the code computes the name. */
  name: Type.Optional(Type.String()),
  file: Type.String({ maxLength: 300 }),
  ...place,
  /** The options that are written in the call, each after the one that contains it. */
  options: Type.Array(Type.Object({ pointer: Type.String(), ...place })),
});
export type DefinitionSite = Static<typeof DefinitionSiteSchema>;

/** A definition as the upload reports it. */
export interface DefinitionName {
  readonly kind: DefinitionSite['kind'];
  readonly name: string;
  /** The files that export it. */
  readonly files: readonly string[];
}

/** Returns the position of the option at `pointer`, or else that of the definition. */
export function positionIn(
  sites: readonly DefinitionSite[],
  { kind, name, files }: DefinitionName,
  pointer = '',
): SourcePosition | undefined {
  const ofKind = sites.filter((each) => each.kind === kind);
  const named = ofKind.filter((each) => each.name === name);
  const candidates = named.length > 0 ? named : ofKind.filter((each) => each.name === undefined);
  const site = candidates.find(({ file }) => files.includes(file)) ?? candidates[0];
  if (!site) return undefined;
  const option = site.options.findLast((each) => `${pointer}/`.startsWith(`${each.pointer}/`));
  const { line, column } = option ?? site;
  return { file: site.file, line, column };
}
