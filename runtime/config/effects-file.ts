/** Reads the external services that an operator configures for skills. See `EffectsFileSchema`. */
import { dirname, resolve } from 'node:path';
import { checker, failure, type Result, success } from '../../contracts/index.ts';
import { EffectsFileSchema } from '../../contracts/schemas.ts';
import { readConfig } from '../../host/config-file.ts';
import type { EffectSettings } from '../node-options.ts';

const check = checker(EffectsFileSchema);

/** Fails like `readConfig`. */
export async function readEffects(file: string): Promise<Result<EffectSettings>> {
  const effects = await readConfig(file, check);
  if (!effects.ok) return effects;
  const { secrets, ...rest } = effects.value;
  const { memory, llm = {} } = rest;
  if (memory && !Object.hasOwn(llm, memory.embeddings)) {
    const expected = `a model name under llm: ${Object.keys(llm).join(', ') || 'none is configured'}`;
    const mismatch = { pointer: '/memory/embeddings', found: memory.embeddings, expected };
    return failure('CONFIG_INVALID', { file, ...mismatch });
  }
  const secretsFile = secrets === undefined ? {} : { secretsFile: resolve(dirname(file), secrets) };
  return success({ ...rest, ...secretsFile });
}
