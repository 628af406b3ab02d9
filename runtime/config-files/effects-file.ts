/** Reads the external services that an operator configures for skills. See `EffectsFileSchema`. */
import { dirname, resolve } from 'node:path';
import type { TObject } from 'typebox';
import {
  checker,
  failure,
  flawOfLimits,
  type Mismatch,
  type Result,
  success,
} from '../../contracts/index.ts';
import { EffectsFileSchema } from '../../contracts/schemas.ts';
import { readConfig } from '../../host/config-file.ts';
import type { EffectSettings } from '../node-options.ts';

const checkFile = checker(EffectsFileSchema);
const [channelSchema] = Object.values(
  Object(EffectsFileSchema.properties.notify).patternProperties,
);
/** The first required field of each kind of channel tells the kinds apart. */
const CHANNEL_KINDS = (channelSchema as { anyOf: TObject[] }).anyOf.map((schema) => ({
  field: schema.required?.[0] ?? '',
  check: checker(schema),
}));

/** Checks a faulty channel against its own kind, because the other kinds would blame the wrong field. */
function check(value: unknown): ReturnType<typeof checkFile> {
  const checked = checkFile(value);
  if (checked.ok) return checked;
  for (const [name, channel] of Object.entries(Object(Object(value).notify))) {
    const own = CHANNEL_KINDS.find(({ field }) => field in Object(channel))?.check(channel);
    if (own?.ok !== false) continue;
    const pointer = `/notify/${name}${own.mismatch.pointer}`.replace(/\/$/, '');
    return { ok: false, mismatch: { ...own.mismatch, pointer } };
  }
  return checked;
}

const checkHosts = checker(EffectsFileSchema.properties.hosts);

/** Returns what is wrong with the limits of hosts, with a pointer from the root of the effects. */
export function flawOfHosts(hosts: EffectSettings['hosts'] = {}): Mismatch | undefined {
  const checked = checkHosts(hosts);
  if (!checked.ok) return { ...checked.mismatch, pointer: `/hosts${checked.mismatch.pointer}` };
  for (const [host, limits] of Object.entries(hosts)) {
    const flaw = flawOfLimits(limits);
    if (flaw)
      return {
        pointer: `/hosts/${host}/${flaw.field}`,
        found: flaw.found,
        expected: flaw.expected,
      };
    // A URL leaves these out, so no request would match.
    if (/:(80|443)$/.test(host))
      return {
        pointer: `/hosts/${host}`,
        found: 'a default port',
        expected: 'the host without it',
      };
  }
  return undefined;
}

/** Fails like `readConfig`. */
export async function readEffects(file: string): Promise<Result<EffectSettings>> {
  const effects = await readConfig(file, check);
  if (!effects.ok) return effects;
  const { secrets, ...rest } = effects.value;
  const { memory, llm = {} } = rest;
  const flaw = flawOfHosts(rest.hosts);
  if (flaw) return failure('CONFIG_INVALID', { file, ...flaw });
  const named = {
    '/memory/embeddings': memory?.embeddings,
    '/memoryReranker': rest.memoryReranker,
  };
  for (const [pointer, found] of Object.entries(named)) {
    if (found === undefined || Object.hasOwn(llm, found)) continue;
    const expected = `a model name under llm: ${Object.keys(llm).join(', ') || 'none is configured'}`;
    return failure('CONFIG_INVALID', { file, pointer, found, expected });
  }
  const secretsFile = secrets === undefined ? {} : { secretsFile: resolve(dirname(file), secrets) };
  return success({ ...rest, ...secretsFile });
}
