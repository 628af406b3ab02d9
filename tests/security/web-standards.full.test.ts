/** A sample of the `clients` drill: the web APIs of the sandbox give the results of Node.js. */
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { withWorkingDir } from '../../host/index.ts';
import { loadSkillPackage } from '../../skills/index.ts';
import generated from '../drills/clients/standards/generated.js';
import globals from '../drills/clients/standards/globals.js';
import { sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();
const input = { seed: 1, rounds: 60 };

it.each(Object.entries({ generated, globals }))(
  'gives the results of Node.js for %s.js',
  async (name, use) => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-standards-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const manifest = { name, version: '1.0.0', description: 'A use.', input: true, output: true };
    writeFileSync(join(folder, 'skill.json'), JSON.stringify(manifest));
    copyFileSync(
      new URL(`../drills/clients/standards/${name}.js`, import.meta.url),
      join(folder, 'index.js'),
    );
    const loaded = await withWorkingDir(folder, () => loadSkillPackage(folder));
    if (!loaded.ok) throw new Error(loaded.error.message);
    const { result } = await world.attack(loaded.value.source, {
      input,
      resources: { cpuMs: 20_000 },
    });
    expect(result).toEqual({ ok: true, value: await use(input) });
  },
);
