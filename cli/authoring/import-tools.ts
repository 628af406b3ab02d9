/**
 * `skein skills import`: generates one skill per tool of an MCP server. The tool's description and
 * schemas are copied into the manifest, so they cannot change after they have been reviewed. Each
 * skill can reach only that server, and only with the caller's grants.
 */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import Type, { type Static } from 'typebox';
import type { HttpRequest, HttpResponse } from '../../contracts/authoring/skill/index.ts';
import {
  checker,
  DEFAULT_TENANT,
  failure,
  type Result,
  reasonOf,
  SkeinException,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { checkManifest } from '../../contracts/schemas.ts';
import { makeFolder, realHttpClient } from '../../host/index.ts';
import { serveCall } from '../../sandbox/capabilities/dispatch.ts';
import { SecretStore } from '../../sandbox/index.ts';
import { loadBuiltIns } from '../../skills/built-in/load.ts';
import { listTools } from '../../skills/built-in/mcp_call/index.ts';
import { skillInputSchema, skillOutputSchema } from './tool-schemas.ts';

/** The server to import from, and the destination of its skills. */
export interface ImportRequest {
  readonly url: string;
  /** The destination folder. Its name is the prefix of the skill names. */
  readonly folder: string;
  /** The name of a secret to send as a bearer token. */
  readonly secret?: string | undefined;
  /** The file that holds the secret, if it is not in the environment. */
  readonly secretsFile?: string | undefined;
}

/** A skill generated from a tool. */
export interface ImportedTool {
  readonly tool: string;
  readonly skill: string;
  readonly folder: string;
  /** Why the tool's schema was invalid for a skill and was replaced by "any object". */
  readonly note: string | null;
}

const object = Type.Optional(Type.Object({}));
const flag = Type.Optional(Type.Boolean());
/** The fields read from `tools/list`. The response is untrusted. */
const PageSchema = Type.Object({
  tools: Type.Array(
    Type.Object({
      name: Type.String({ minLength: 1, maxLength: 200 }),
      description: Type.Optional(Type.String()),
      inputSchema: object,
      outputSchema: object,
      execution: Type.Optional(Type.Object({ taskSupport: Type.Optional(Type.String()) })),
      annotations: Type.Optional(Type.Object({ readOnlyHint: flag, idempotentHint: flag })),
    }),
    { maxItems: 1_000 },
  ),
});
const checkPage = checker(PageSchema);
type Tool = Static<typeof PageSchema>['tools'][number];

const DESCRIPTION_MAX = 500;
const SKILL_NAME_MAX = 64;
const NAME_HASH_LENGTH = 8;

/**
 * Fails with ARGUMENT_INVALID, SERVICE_FAILED or FILE_UNWRITABLE (also if a skill already exists).
 */
export async function importTools(source: ImportRequest): Promise<Result<readonly ImportedTool[]>> {
  const url = URL.parse(source.url);
  if (!url || !/^https?:$/.test(url.protocol)) {
    const expected = 'the URL of an MCP server, such as https://mcp.example.com/mcp';
    return failure('ARGUMENT_INVALID', { argument: 'url', found: source.url, expected });
  }
  const tools = await toolsOf(source, url);
  if (!tools.ok) return tools;
  const folder = resolve(source.folder);
  const known = new Map<string, () => Promise<Result<ImportedTool>>>();
  const namesakes = Map.groupBy(tools.value, ({ name }) => skillName(basename(folder), name));
  for (const tool of tools.value) {
    const plain = skillName(basename(folder), tool.name);
    const skill = namesakes.get(plain)?.length === 1 ? plain : withHashOf(tool.name, plain);
    const manifest = manifestOf(skill, tool, source, url);
    if (!manifest.ok) return manifest;
    const place = join(folder, skill);
    if (known.has(skill) || existsSync(place)) {
      const reason = known.has(skill)
        ? `two of the server's tools map to the skill name ${skill}`
        : 'the folder already exists; remove it to import the tool again';
      return failure('FILE_UNWRITABLE', { file: place, reason });
    }
    known.set(skill, async () => {
      const written = await write(place, manifest.value.manifest, tool.name, source);
      const made = { tool: tool.name, skill, folder: place, note: manifest.value.note };
      return written.ok ? success(made) : written;
    });
  }
  // Nothing is written until every tool has been validated.
  const made: ImportedTool[] = [];
  for (const make of known.values()) {
    const one = await make();
    if (!one.ok) return one;
    made.push(one.value);
  }
  return success(made);
}

/**
 * Lists the tools the way a skill would: through the egress guard, with the secret limited to its
 * hosts.
 */
async function toolsOf(
  { secret, secretsFile, url }: ImportRequest,
  { host }: URL,
): Promise<Result<readonly Tool[]>> {
  const secrets = new SecretStore({ env: process.env, file: secretsFile });
  const grants = {
    http: { hosts: [host], methods: ['POST', 'DELETE'], privateAddresses: true },
    ...(secret === undefined ? {} : { secret: { names: [secret] } }),
  };
  const request = async (wanted: HttpRequest): Promise<HttpResponse> => {
    const answer = await serveCall(
      {
        name: 'http.request',
        args: [wanted as never],
        tenant: DEFAULT_TENANT,
        skill: 'mcp_call',
        signal: new AbortController().signal,
        onEgress: () => undefined,
      },
      grants,
      { http: realHttpClient, secret: secrets },
    );
    if (!answer.ok) throw new SkeinException(answer.error);
    return answer.value as unknown as HttpResponse;
  };
  const server = { url, ...(secret === undefined ? {} : { secret }) };
  const found: Tool[] = [];
  try {
    for (const listed of await listTools(server, { http: { request } })) {
      const checked = checkPage(listed);
      if (!checked.ok) {
        const { pointer, found: wrong, expected } = checked.mismatch;
        const reason = `its tool list has ${wrong} at ${pointer}, expected ${expected}`;
        return failure('SERVICE_FAILED', { service: `MCP server ${host}`, reason });
      }
      const page = checked.value;
      // Tools that require MCP tasks cannot be called directly.
      found.push(...page.tools.filter(({ execution }) => execution?.taskSupport !== 'required'));
    }
    return success(found);
  } catch (thrown) {
    if (thrown instanceof SkeinException) return { ok: false, error: thrown.error };
    return failure('SERVICE_FAILED', { service: `MCP server ${host}`, reason: reasonOf(thrown) });
  }
}

const skillName = (server: string, tool: string): string =>
  `${server}_${tool}`
    .replace(/([a-z0-9])([A-Z])/g, '$1_$2')
    .toLowerCase()
    .replace(/[^a-z0-9_]+/g, '_')
    .slice(0, SKILL_NAME_MAX);

/** Unlike a counter, the hash does not depend on the order in which the server lists its tools. */
function withHashOf(tool: string, skill: string): string {
  const start = skill.slice(0, SKILL_NAME_MAX - NAME_HASH_LENGTH - 1).replace(/_+$/, '');
  return `${start}_${hash('sha256', tool).slice(0, NAME_HASH_LENGTH)}`;
}

/** Fails with ARGUMENT_INVALID if the folder's name does not make a valid skill name. */
function manifestOf(
  name: string,
  { description, inputSchema, outputSchema, annotations = {}, ...tool }: Tool,
  { secret }: ImportRequest,
  { host }: URL,
): Result<{ readonly manifest: SkillManifest; readonly note: string | null }> {
  const summary = (description ?? '').trim() || `The tool ${tool.name} of ${host}.`;
  const repeats = annotations.idempotentHint ? 'idempotent' : 'once';
  const manifestWith = (input: object, output: object): object => ({
    name,
    version: '1.0.0',
    description:
      summary.length > DESCRIPTION_MAX ? `${summary.slice(0, DESCRIPTION_MAX - 1)}…` : summary,
    input,
    output,
    capabilities: {
      http: { hosts: [host], methods: ['POST', 'DELETE'] },
      ...(secret === undefined ? {} : { secret: { names: [secret] } }),
    },
    resources: { wallMs: 120_000, outputBytes: 1_048_576 },
    effects: annotations.readOnlyHint ? 'read' : repeats,
  });
  const whole = checkManifest(
    manifestWith(skillInputSchema(inputSchema), skillOutputSchema(outputSchema)),
  );
  if (whole.ok) return success({ manifest: whole.value, note: null });
  const plain = checkManifest(manifestWith({ type: 'object' }, { type: 'object' }));
  const { pointer, found, expected } = plain.ok ? whole.mismatch : plain.mismatch;
  const note = `${pointer}: found ${found}, expected ${expected}`;
  if (plain.ok) return success({ manifest: plain.value, note });
  return failure('ARGUMENT_INVALID', { argument: 'folder', found: name, expected: note });
}

async function write(
  folder: string,
  manifest: SkillManifest,
  tool: string,
  { url, secret }: ImportRequest,
): Promise<Result<void>> {
  const server = { url, tool, ...(secret === undefined ? {} : { secret }) };
  const files = {
    'skill.json': `${JSON.stringify(manifest, null, 2)}\n`,
    'call.js': await callerText(),
    'index.js': `import callTool from './call.js';

const SERVER = ${JSON.stringify(server, null, 2)};

export default (input, ctx) => callTool({ ...SERVER, arguments: input }, ctx);
`,
    'package.json': `${JSON.stringify({ name: manifest.name, private: true, type: 'module' }, null, 2)}\n`,
  };
  try {
    makeFolder(folder, 0o777);
    for (const [file, text] of Object.entries(files))
      await writeFile(join(folder, file), text, { flag: 'wx' });
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
  }
}

/** Returns the source of the built-in `mcp_call` skill, without the gaps left by type stripping. */
async function callerText(): Promise<string> {
  const all = await loadBuiltIns();
  const source = all.find((each) => each.ok && each.value.manifest.name === 'mcp_call');
  return (source?.ok ? source.value.source : '')
    .replace(/(?<=\S) {2,}/g, ' ')
    .replace(/(?<=\S) +(?=[,;)]|$)/gm, '')
    .replace(/\n{3,}/g, '\n\n')
    .trimStart();
}
