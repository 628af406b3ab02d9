/** Unchanged files are accepted under the version that an earlier release stored, and changed ones are not. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { packSkill } from '../../../cli/authoring/index.ts';
import { type SkillPackage, valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { withWorkingDir } from '../../../host/index.ts';
import {
  earlierBuildOf,
  encodePackage,
  memoryPackageStore,
  packageOf,
  type SignedPackage,
  SkillRegistry,
  signPackage,
} from '../../../skills/index.ts';
import { projectOf } from '../../support/built-project.ts';
import { EARLIER_PROJECT } from '../../support/earlier-builds.ts';
import { writeTree } from '../../support/file-tree.ts';
import { signerKey, signerLine, signersFile, unsignedPackage } from '../../support/packages.ts';

const fixture = readFileSync(join(import.meta.dirname, '../../fixtures/earlier-builds.json.br'));
const STORED: readonly { release: string; path: string; skill: SkillPackage }[] = JSON.parse(
  brotliDecompressSync(fixture).toString(),
);
const oldest = (path: string) => STORED.find((each) => each.path === path)?.skill as SkillPackage;
const edited = (from: string, to: string) =>
  Object.fromEntries(
    Object.entries(EARLIER_PROJECT).map(([file, text]) => [file, text.replace(from, to)]),
  );

it.each(STORED)(
  '$path of $release is recognised unless it has changed',
  async ({ path, skill }) => {
    const kept = async (files: Record<string, string>) =>
      (await earlierBuildOf(valueIn(await projectOf(files).build(path)), [skill])).contentHash;
    expect(await kept(EARLIER_PROJECT)).toBe(skill.contentHash);
    const changes = [
      edited('count = 1', 'count = 2'),
      edited('btoa', 'atob'),
      edited("'one'", "'two'"),
    ];
    if (!path.endsWith('.ts')) changes.push(edited('"x"', '"y"'));
    for (const files of changes) expect(await kept(files)).not.toBe(skill.contentHash);
  },
);

it('unused code is no change, but other compiler options or an edited bundle are', async () => {
  const skill = valueIn(await projectOf(EARLIER_PROJECT).build());
  const isKept = async (other: SkillPackage) => (await earlierBuildOf(other, [skill])) === skill;
  const after = async (from: string, to: string) =>
    valueIn(await projectOf(edited(from, to)).build());
  expect(await isKept(await after('fetch];\n}', 'fetch];\n}\nexport const unused = 1;'))).toBe(
    true,
  );
  expect(await isKept(await after('es2020', 'es2024'))).toBe(false);
  expect(await isKept(packageOf(skill.manifest, skill.source.replace('"abcd"', '"efgh"')))).toBe(
    false,
  );
});

it('a folder that is packed again can be published, and runs where signatures are required', async () => {
  const key = signerKey(1);
  const { root } = projectOf({
    ...EARLIER_PROJECT,
    'signers.yaml': signersFile(signerLine('ann', key)),
  });
  const options = { threads: 1, signersFile: join(root, 'signers.yaml'), requireSigned: true };
  const node = valueIn(await startNode({ dataDir: 'memory', ...options }));
  onTestFinished(async () => void (await node.close()));
  const publish = (signed: SignedPackage) =>
    node.publish(Buffer.from(encodePackage(signPackage(signed, key))).toString());
  const folder = join(root, 'skill');
  const packed = async () =>
    valueIn(await withWorkingDir(root, () => packSkill(folder))).publishable();
  const skill = oldest('skill');
  valueIn(await publish({ ...unsignedPackage('sample', '1.0.0'), skill }));
  expect(valueIn(await publish(await packed())).contentHash).toBe(skill.contentHash);
  const run = () => node.execute({ target: { kind: 'skill', skill: folder } });
  expect(await withWorkingDir(root, run)).toMatchObject({ ok: true });
  writeTree(root, edited('count = 1', 'count = 2'));
  expect(await publish(await packed())).toMatchObject({ error: { code: 'VERSION_REFUSED' } });
}, 120_000);

it("a folder that was named at start-up makes way for the cluster's package of it", async () => {
  const registry = valueIn(await SkillRegistry.open(memoryPackageStore()));
  valueIn(registry.hold(valueIn(await projectOf(EARLIER_PROJECT).build())));
  expect((await registry.register(unsignedPackage('sample', '1.0.0').skill)).ok).toBe(false);
  valueIn(await registry.register(oldest('skill')));
  expect(registry.added().map(({ contentHash }) => contentHash)).toEqual([
    oldest('skill').contentHash,
  ]);
});

it('an open run keeps the trust in its unchanged unsandboxed folder', async () => {
  const { root } = projectOf(EARLIER_PROJECT);
  const trust = { signers: () => [], wallMs: () => 0, folders: () => [join(root, 'plain')] };
  const registry = valueIn(await SkillRegistry.open(memoryPackageStore(), trust));
  const { folder } = valueIn(await withWorkingDir(root, () => registry.read(join(root, 'plain'))));
  expect(registry.refusal({ ...oldest('plain'), folder })).toBeUndefined();
});
