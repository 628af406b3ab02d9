/**
 * Generates `skill-types.d.ts` from a manifest, so that `ctx` has only the declared capabilities.
 */
import { constants, readdir, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  type ActorDeclaration,
  type Capabilities,
  failure,
  type Result,
  reasonOf,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { readBounded } from '../../host/index.ts';
import { readManifest } from '../../skills/index.ts';
import { typesOfSchema } from '../../skills/packages/schema-types.ts';

export const TYPES_FILE = 'skill-types.d.ts';

/**
 * Returns the file's text. `log` is included unless the manifest disables it. `others` are the
 * project's other packages, whose actors the skill may call.
 */
export function skillTypes(manifest: SkillManifest, others: readonly SkillManifest[] = []): string {
  const { input, output, actor, capabilities = {}, sandbox } = manifest;
  const isPlain = sandbox === false;
  const { actor: asked, ...rest } = capabilities;
  const actors = actorsOf(asked?.kinds ?? [], others);
  const context = [
    contextOf({ log: true, ...rest, ...(actors.length === 0 ? { actor: asked } : {}) }),
    ...(actors.length === 0 ? [] : ['{ readonly actor: ActorsOf<Actors> }']),
    ...(isPlain ? ['PlainContext'] : []),
  ].join(' & ');
  const imports = [
    ...(actors.some((line) => line.includes(': ActorMessages;')) ? ['ActorMessages'] : []),
    ...(actors.length === 0 ? [] : ['ActorsOf']),
    'ContextOf',
    'Handler as HandlerOf',
    ...(isPlain ? ['PlainContext'] : []),
    ...(actor ? ['SkillActor'] : []),
  ];
  const [given, made] = [typesOfSchema(input, 'Input'), typesOfSchema(output, 'Output')];
  return [
    '// Generated from skill.json by `skein skills types`. Do not edit.',
    `import type { ${imports.join(', ')} } from 'skein/skill';`,
    '',
    ...given.declarations,
    `export type Input = ${given.type};`,
    ...made.declarations,
    `export type Output = ${made.type};`,
    ...actors,
    '/** The capabilities that the manifest declares. */',
    `export type Context = ${context};`,
    '/** The default export. */',
    'export type Handler = HandlerOf<Input, Output, Context>;',
    ...(actor ? actorTypes(actor) : []),
    '',
  ].join('\n');
}

/**
 * The methods of `ctx` that each declared capability allows; undefined means all. Other methods are
 * denied at run time.
 */
const ALLOWED_CALLS: {
  readonly [Name in keyof Capabilities]?: (
    asked: NonNullable<Capabilities[Name]>,
  ) => readonly string[] | undefined;
} = {
  fs: (asked) => (asked === 'read' ? ['read', 'list', 'stat'] : undefined),
  secret: ({ reveal }) => (reveal ? undefined : []),
};

/** A capability with no allowed methods is omitted. */
function contextOf(capabilities: Capabilities): string {
  const whole: string[] = [];
  const narrowed: string[] = [];
  for (const [name, asked] of Object.entries(capabilities).sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (asked === false || asked === undefined) continue;
    const allowedCalls = ALLOWED_CALLS[name as keyof Capabilities] as
      | ((asked: unknown) => readonly string[] | undefined)
      | undefined;
    const calls = allowedCalls?.(asked);
    if (calls === undefined) whole.push(`'${name}'`);
    else if (calls.length > 0) {
      const names = calls.map((call) => `'${call}'`).join(' | ');
      narrowed.push(`{ readonly ${name}: Pick<ContextOf<'${name}'>['${name}'], ${names}> }`);
    }
  }
  const all = whole.length === 0 && narrowed.length > 0 ? [] : [whole.join(' | ') || 'never'];
  return [...all.map((names) => `ContextOf<${names}>`), ...narrowed].join(' & ');
}

/**
 * Declares the message types of the actors that the skill may call, if their packages are in the
 * project.
 */
function actorsOf(kinds: readonly string[], others: readonly SkillManifest[]): readonly string[] {
  const declared: string[] = [];
  const fields = kinds.map((kind, at) => {
    const { actor } = others.find(({ name }) => name === kind) ?? {};
    if (!actor) return { kind, type: 'ActorMessages' };
    const { declarations, fields: messages } = messageTypes(actor, `Kind${at}`);
    declared.push(...declarations);
    return { kind, type: `{\n${messages.join('\n')}\n}` };
  });
  if (fields.every(({ type }) => type === 'ActorMessages')) return [];
  return [
    ...declared,
    '/** The actors that the skill may call. */',
    'export type Actors = {',
    ...fields.map(
      ({ kind, type }) => `  ${JSON.stringify(kind)}: ${type.replaceAll('\n', '\n  ')};`,
    ),
    '};',
  ];
}

function messageTypes({ messages }: ActorDeclaration, prefix: string) {
  const fields: string[] = [];
  const declarations: string[] = [];
  Object.entries(messages).forEach(([type, { input, output = true }], at) => {
    const given = typesOfSchema(input, `${prefix}Given${at}`);
    const made = typesOfSchema(output, `${prefix}Made${at}`);
    declarations.push(...given.declarations, ...made.declarations);
    fields.push(`  ${JSON.stringify(type)}: { input: ${given.type}; output: ${made.type} };`);
  });
  return { fields, declarations };
}

function actorTypes({ messages, state = true }: ActorDeclaration): readonly string[] {
  const kept = typesOfSchema(state, 'State');
  const { fields, declarations: declared } = messageTypes({ messages }, '');
  return [
    ...kept.declarations,
    // Without a schema, the author is free to type the state.
    `export type State = ${kept.type === 'unknown' ? 'any' : kept.type};`,
    ...declared,
    'export type Messages = {',
    ...fields,
    '};',
    '/** The `actor` export. */',
    'export type Actor = SkillActor<State, Messages, Context>;',
  ];
}

/**
 * Writes the file unless it is up to date. Fails with FILE_UNWRITABLE.
 * @returns whether it was written
 */
export async function writeSkillTypes(
  folder: string,
  manifest: SkillManifest,
): Promise<Result<boolean>> {
  const file = join(folder, TYPES_FILE);
  const text = skillTypes(manifest, await neighboursOf(folder));
  const before = await readBounded(file, Buffer.byteLength(text));
  if (before.ok && before.value === text) return success(false);
  try {
    // An untrusted folder can make this name a link to any host file, which must not be overwritten.
    await writeFile(file, text, { flag: WRITE_WITHOUT_FOLLOWING });
    return success(true);
  } catch (thrown) {
    const isLink = (thrown as { readonly code?: string }).code === 'ELOOP';
    const reason = isLink
      ? 'it is a symbolic link. Delete it, and Skein generates the file'
      : reasonOf(thrown);
    return failure('FILE_UNWRITABLE', { file, reason });
  }
}

const WRITE_WITHOUT_FOLLOWING =
  constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC | constants.O_NOFOLLOW;
const NEIGHBOURS_MAX = 200;

/** Reads the manifests of sibling folders. */
async function neighboursOf(folder: string): Promise<readonly SkillManifest[]> {
  const above = dirname(resolve(folder));
  const names = await readdir(above).catch(() => []);
  const read = names.slice(0, NEIGHBOURS_MAX).map((name) => readManifest(join(above, name)));
  return (await Promise.all(read)).flatMap((manifest) => (manifest.ok ? manifest.value : []));
}
