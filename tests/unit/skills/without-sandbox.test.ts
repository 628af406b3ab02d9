/**
 * A skill runs without the sandbox only if an operator has allowed its signer or its folder. The
 * package's own claim is not enough.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { SkillPackage } from '../../../contracts/index.ts';
import {
  memoryPackageStore,
  packageOf,
  readTrustedSigners,
  SkillRegistry,
  signPackage,
} from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import {
  manifestOf,
  signerKey,
  signerLine,
  signersFile,
  unsignedPackage,
} from '../../support/packages.ts';

const root = mkdtempSync(join(tmpdir(), 'skein-without-sandbox-'));
afterAll(() => rmSync(root, { recursive: true }));
const file = join(root, 'signers.yaml');
const [ada, eve] = [signerKey(1), signerKey(2)];
const SOURCE = 'export default () => 1;';
const plain = packageOf({ ...manifestOf('ledger', '1.0.0'), sandbox: false }, SOURCE);
const signedBy = (key: typeof ada) =>
  signPackage({ ...unsignedPackage('ledger', '1.0.0'), skill: plain }, key);

async function registryOf(text: string): Promise<SkillRegistry> {
  const { signers, folders } = valueIn(readTrustedSigners(text, file));
  const trust = { signers: () => signers, folders: () => folders, wallMs: () => 0, file };
  return valueIn(await SkillRegistry.open(memoryPackageStore(), trust));
}
const whyNot = (registry: SkillRegistry, skill: SkillPackage) =>
  registry.refusal(skill)?.error.message;

describe('a signed skill that asks to run without the sandbox', () => {
  it("runs if a valid signer's entry lists its name", async () => {
    const named = signersFile(signerLine('ada', ada, 'withoutSandbox: [ledger]'));
    const registry = await registryOf(named);
    valueIn(await registry.publish(signedBy(ada)));
    expect(whyNot(registry, plain)).toBeUndefined();
    expect(registry.entries()).toMatchObject([{ refused: null, isSandboxed: false }]);
  });

  it("does not run with only a signature, or with another signer's exemption", async () => {
    const lines = [signerLine('ada', ada, 'withoutSandbox: [other]'), signerLine('eve', eve)];
    const registry = await registryOf(signersFile(...lines));
    valueIn(await registry.publish(signedBy(eve)));
    expect(whyNot(registry, plain)).toContain('`withoutSandbox: [ledger]` to the signer eve in');
    expect(whyNot(await registryOf(signersFile()), plain)).toContain("its signer's key");
  });
});

describe('a folder skill that asks to run without the sandbox', () => {
  const folder = join(root, 'ledger');
  mkdirSync(folder);
  writeFileSync(join(folder, 'skill.json'), JSON.stringify(plain.manifest));
  writeFileSync(join(folder, 'index.js'), SOURCE);

  it('runs if its folder is listed, with the content that this node loaded', async () => {
    const registry = await registryOf('signers: []\nwithoutSandbox: [ledger]\n');
    const skill = valueIn(await registry.read(folder));
    expect(whyNot(registry, skill)).toBeUndefined();
    // A run history written by another node can claim any folder for a package.
    const forged = packageOf(plain.manifest, 'export default () => process.exit();');
    expect(whyNot(registry, { ...forged, folder: skill.folder ?? '' })).toContain(
      'different content',
    );
  });

  it('also runs by name if its folder was given to the node at start-up', async () => {
    const named = await registryOf('signers: []\nwithoutSandbox: [ledger]\n');
    valueIn(named.hold(plain, { folder }));
    expect(whyNot(named, plain)).toBeUndefined();
    const unnamed = await registryOf('signers: []\n');
    valueIn(unnamed.hold(plain, { folder }));
    expect(whyNot(unnamed, plain)).toContain('its folder under `withoutSandbox:`');
  });

  it('does not run if only another folder is listed', async () => {
    const registry = await registryOf('signers: []\nwithoutSandbox: [other]\n');
    expect(whyNot(registry, valueIn(await registry.read(folder)))).toContain('its folder under');
  });
});
