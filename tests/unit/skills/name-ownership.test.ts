/**
 * Name ownership: a trusted publisher cannot take over another publisher's skill by publishing a
 * higher version.
 */
import { describe, expect, it } from 'vitest';
import {
  memoryPackageStore,
  readTrustedSigners,
  SkillRegistry,
  signPackage,
} from '../../../skills/index.ts';
import { signedPackage, signerKey, signerLine, signersFile } from '../../support/packages.ts';

const [ada, mallory] = [signerKey(1), signerKey(2)];
const both = signersFile(signerLine('ada', ada), signerLine('mallory', mallory));
const adaRevoked = signersFile(
  signerLine('ada', ada, 'revoked: true'),
  signerLine('mallory', mallory),
);

async function registryOf() {
  const trust = { file: both };
  const signers = () => {
    const read = readTrustedSigners(trust.file, 'signers.yaml');
    return read.ok ? read.value.signers : [];
  };
  const opened = await SkillRegistry.open(memoryPackageStore(), { signers, wallMs: () => 0 });
  if (!opened.ok) throw new Error(opened.error.message);
  return { trust, registry: opened.value };
}

describe('the name of a published skill', () => {
  it('stays with its signer', async () => {
    const { registry } = await registryOf();
    expect(await registry.publish(signedPackage(ada, 'vault', '1.0.0'))).toMatchObject({
      ok: true,
    });
    const stolen = signedPackage(mallory, 'vault', '2.0.0', 'export default () => "stolen";');
    for (const taken of [await registry.publish(stolen), await registry.importPublished(stolen)])
      expect(taken).toMatchObject({
        error: { code: 'VERSION_REFUSED', message: expect.stringContaining('belongs to ada') },
      });
    expect(await registry.publish(signedPackage(ada, 'vault', '1.1.0'))).toMatchObject({
      ok: true,
    });
    expect(await registry.publish(signedPackage(mallory, 'other', '1.0.0'))).toMatchObject({
      ok: true,
    });
  });

  it('is transferred by a version that both parties sign', async () => {
    const { registry } = await registryOf();
    await registry.publish(signedPackage(ada, 'vault', '1.0.0'));
    const handed = signPackage(signedPackage(ada, 'vault', '2.0.0'), mallory);
    expect(await registry.publish(handed)).toMatchObject({ ok: true });
    expect(await registry.publish(signedPackage(mallory, 'vault', '3.0.0'))).toMatchObject({
      ok: true,
    });
    expect(await registry.publish(signedPackage(ada, 'vault', '4.0.0'))).toMatchObject({
      ok: false,
    });
  });

  it('becomes free once none of its signatures is valid', async () => {
    const { registry, trust } = await registryOf();
    await registry.publish(signedPackage(ada, 'vault', '1.0.0'));
    trust.file = adaRevoked;
    expect(await registry.publish(signedPackage(mallory, 'vault', '2.0.0'))).toMatchObject({
      ok: true,
    });
  });
});
