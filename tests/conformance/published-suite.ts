/**
 * The publishing contract of every registry, whether standalone or replicated through a cluster
 * index.
 */
import { afterEach, describe, expect, it } from 'vitest';
import type { Result } from '../../contracts/index.ts';
import {
  packageOf,
  readTrustedSigners,
  type SkillRegistry,
  type TrustedSigner,
} from '../../skills/index.ts';
import {
  signedPackage,
  signerKey,
  signerLine,
  signersFile,
  unsignedPackage,
} from '../support/packages.ts';
import type { OpenReplica } from '../support/replicas.ts';
import { valueIn } from './journal-suite.ts';

/** The trusted signers and the current time, which a test may change while registries are open. */
export interface TestTrust {
  signers: readonly TrustedSigner[];
  wallMs: number;
}

/** Its `restart` reopens the registry on the same store. */
export type OpenRegistry = Omit<OpenReplica, 'replica'>;

export interface PublishedSuite {
  readonly name: string;
  readonly open: (trust: TestTrust) => Promise<OpenRegistry>;
}

export const signersNamed = (...lines: readonly string[]): readonly TrustedSigner[] =>
  valueIn(readTrustedSigners(signersFile(...lines), 'trusted-signers.yaml')).signers;

const [ann, ben, eve] = [signerKey(1), signerKey(2), signerKey(3)];
const NOW_MS = Date.parse('2026-06-01');
const errorIn = (result: Result<unknown>) =>
  result.ok ? 'the package was accepted' : result.error;

export function publishedSuite({ name, open }: PublishedSuite): void {
  describe(`published packages: ${name}`, () => {
    let opened: OpenRegistry | undefined;
    afterEach(async () => {
      await opened?.close();
      opened = undefined;
    });
    const openFor = async (...lines: readonly string[]) => {
      const trust: TestTrust = { signers: signersNamed(...lines), wallMs: NOW_MS };
      opened = await open(trust);
      return { ...opened, trust };
    };
    const found = (registry: SkillRegistry, wanted: string) =>
      valueIn(registry.find(wanted)).manifest.version;

    it('resolve by name, range and version, with their signer, before and after a restart', async () => {
      const { publish, registry, restart } = await openFor(signerLine('ann', ann));
      for (const version of ['1.0.0', '1.9.0', '1.10.0', '2.0.0'])
        valueIn(await publish(signedPackage(ann, 'a', version)));
      for (const incarnation of ['first', 'next']) {
        if (incarnation === 'next') await restart();
        expect(found(registry(), 'a')).toBe('2.0.0');
        expect(found(registry(), 'a@^1')).toBe('1.10.0');
        expect(found(registry(), 'a@1.0.0')).toBe('1.0.0');
        expect(registry().entries()).toHaveLength(4);
        expect(registry().entries()[0]).toMatchObject({
          name: 'a',
          version: '1.0.0',
          origin: 'published',
          signer: 'ann',
          yanked: null,
          refused: null,
        });
      }
    });

    it('are rejected with the reason when no signature is valid', async () => {
      const { publish, registry } = await openFor(
        signerLine('ann', ann, 'skills: [a*]'),
        signerLine('ben', ben, 'revoked: true'),
        signerLine('old', signerKey(4), 'notAfter: 2026-01-01'),
      );
      const signed = signedPackage(ann, 'a', '1.0.0');
      const tampered = { ...signed, skill: packageOf(signed.skill.manifest, 'export default 2;') };
      const cases = [
        [unsignedPackage('a', '1.0.0'), 'unsigned', /the package is unsigned/],
        [signedPackage(eve, 'a', '1.0.0'), 'unknown-key', /not a trusted signer/],
        [signedPackage(ben, 'a', '1.0.0'), 'revoked', /revoked/],
        [signedPackage(signerKey(4), 'a', '1.0.0'), 'expired', /has expired/],
        [signedPackage(ann, 'b', '1.0.0'), 'other-skills', /may not sign skills named b/],
        [tampered, 'wrong', /does not match the package content/],
      ] as const;
      for (const [each, why, message] of cases) {
        const refused = { code: 'SIGNATURE_REFUSED', details: { why } };
        const error = errorIn(await publish(each));
        expect(error).toMatchObject({ ...refused, message: expect.stringMatching(message) });
      }
      expect(registry().list()).toEqual([]);
    });

    it("reject an older version unless allowOlder is set, and never change a version's content", async () => {
      const { publish, registry, restart } = await openFor(signerLine('ann', ann));
      valueIn(await publish(signedPackage(ann, 'a', '1.1.0')));
      await restart();
      const older = signedPackage(ann, 'a', '1.0.9');
      expect(errorIn(await publish(older))).toMatchObject({
        code: 'VERSION_REFUSED',
        message: 'version a@1.0.9 was rejected: the newer version 1.1.0 is already published',
      });
      expect(
        errorIn(await publish(signedPackage(ann, 'a', '1.1.0', 'export default 2;'))),
      ).toMatchObject({
        code: 'VERSION_REFUSED',
        message: expect.stringMatching(
          /already registered with content hash .* use a new version number/,
        ),
      });
      valueIn(await publish(signedPackage(ann, 'a', '1.1.0')));
      valueIn(await publish(older, { allowOlder: true }));
      expect(found(registry(), 'a')).toBe('1.1.0');
      expect(found(registry(), 'a@1.0.9')).toBe('1.0.9');
    });

    it('are skipped by ranges once yanked, still resolve when pinned, and can be restored', async () => {
      const { publish, yank, registry, restart } = await openFor(signerLine('ann', ann));
      valueIn(await publish(signedPackage(ann, 'a', '1.0.0')));
      valueIn(await publish(signedPackage(ann, 'a', '1.1.0')));
      valueIn(await yank('a', '1.1.0', 'it loses letters'));
      await restart();
      expect(found(registry(), 'a')).toBe('1.0.0');
      expect(found(registry(), 'a@^1.0')).toBe('1.0.0');
      expect(found(registry(), 'a@1.1.0')).toBe('1.1.0');
      expect(errorIn(registry().find('a@^1.1'))).toMatchObject({
        code: 'SKILL_NOT_FOUND',
        message: expect.stringContaining('1.1.0 (yanked)'),
      });
      expect(registry().entries()[1]).toMatchObject({
        version: '1.1.0',
        yanked: 'it loses letters',
      });
      valueIn(await publish(signedPackage(ann, 'a', '1.1.0')));
      expect(found(registry(), 'a')).toBe('1.0.0');
      valueIn(await yank('a', '1.1.0', undefined));
      expect(found(registry(), 'a')).toBe('1.1.0');
      expect(errorIn(await yank('a', '3.0.0', 'x'))).toMatchObject({ code: 'SKILL_NOT_FOUND' });
    });

    it('stop running when their key is revoked, and run again when another key signs them', async () => {
      const { publish, registry, trust } = await openFor(signerLine('ann', ann));
      const signed = signedPackage(ann, 'a', '1.0.0');
      const skill = valueIn(await publish(signed));
      expect(registry().refusal(skill)).toBeUndefined();
      trust.signers = signersNamed(signerLine('ann', ann, 'revoked: true'), signerLine('ben', ben));
      expect(registry().refusal(skill)).toMatchObject({
        error: { code: 'SIGNATURE_REFUSED', details: { why: 'revoked' } },
      });
      expect(registry().entries()[0]?.refused).toMatch(/the key \w+ of ann is revoked/);
      const renewed = { ...signed, signatures: signedPackage(ben, 'a', '1.0.0').signatures };
      valueIn(await publish(renewed));
      expect(registry().refusal(valueIn(registry().find('a')))).toBeUndefined();
      expect(registry().entries()[0]).toMatchObject({ signer: 'ben', refused: null });
    });
  });
}
