/**
 * Parses `trusted-signers.yaml` and verifies signatures against it. One valid signature is enough.
 * A key must be valid now, not at signing time, so a package signed by a revoked or expired key
 * stops running until another key signs it.
 */

import { dirname, resolve } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  checker,
  closed,
  type ErrorDetails,
  failure,
  LIMITS,
  type Mismatch,
  parseTimestamp,
  type Result,
  success,
} from '../../contracts/index.ts';
import { readDocument } from '../../contracts/schemas.ts';
import { parseKeyText } from '../../transport/index.ts';
import { payloadOf, type SignedPackage } from '../packages/package-file.ts';
import { isSignatureOf, keyIdOf, type PackageSignature } from './dsse.ts';

const time = (description: string) =>
  Type.Optional(Type.String({ minLength: 4, maxLength: 40, description }));

export const TrustedSignersSchema = Type.Object(
  {
    signers: Type.Optional(
      Type.Array(
        Type.Object(
          {
            name: Type.String({
              minLength: 1,
              maxLength: 100,
              description: 'A display name for the signer.',
            }),
            publicKey: Type.String({
              description: 'The public key, as `skein skills keygen` prints it.',
            }),
            skills: Type.Optional(
              Type.Array(Type.String({ pattern: '^[a-z0-9_*-]{1,64}$' }), {
                minItems: 1,
                maxItems: 100,
                description:
                  'The skill names that this key may sign. `*` matches any characters. Default: all names.',
              }),
            ),
            notBefore: time('The RFC 3339 time or date from which the key is valid.'),
            notAfter: time('The RFC 3339 time or date until which the key is valid.'),
            revoked: Type.Optional(Type.Boolean({ description: 'Whether the key is revoked.' })),
            withoutSandbox: Type.Optional(
              Type.Array(Type.String({ pattern: '^[a-z0-9_-]{1,64}$' }), {
                maxItems: 100,
                description:
                  'Names of skills that may run without the sandbox when signed by this key. They have all the privileges of the node.',
              }),
            ),
          },
          closed,
        ),
        { maxItems: LIMITS.trustedSigners },
      ),
    ),
    withoutSandbox: Type.Optional(
      Type.Array(Type.String({ minLength: 1, maxLength: 4_096 }), {
        maxItems: 100,
        description:
          'Skill folders, relative to this file, that may run without the sandbox and without a signature.',
      }),
    ),
  },
  { ...closed, $id: 'https://skein.dev/schemas/trusted-signers.json', title: 'Trusted signers' },
);

type SignerEntry = NonNullable<Static<typeof TrustedSignersSchema>['signers']>[number];

export interface TrustedSigner {
  readonly name: string;
  readonly keyid: string;
  readonly publicKey: Uint8Array;
  readonly skills: readonly RegExp[] | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly isRevoked: boolean;
  /** The names of the skills that may run without the sandbox when signed by this key. */
  readonly withoutSandbox: readonly string[];
}

/** The content of a trusted signers file. */
export interface Trust {
  readonly signers: readonly TrustedSigner[];
  /** The folders whose skills may run without the sandbox. */
  readonly folders: readonly string[];
}

export const NO_TRUST: Trust = { signers: [], folders: [] };

const check = checker(TrustedSignersSchema);

/** Parses a trusted signers file. Fails with CONFIG_INVALID and the line and pointer. */
export function readTrustedSigners(text: string, file: string): Result<Trust> {
  const read = readDocument(text, check);
  if (!read.ok) return failure('CONFIG_INVALID', { file, ...read.error });
  const signers: TrustedSigner[] = [];
  for (const [at, entry] of (read.value.signers ?? []).entries()) {
    const signer = signerOf(entry);
    if ('pointer' in signer) {
      const pointer = `/signers/${at}${signer.pointer}`;
      return failure('CONFIG_INVALID', { file, ...signer, pointer });
    }
    signers.push(signer);
  }
  const { withoutSandbox = [] } = read.value;
  return success({ signers, folders: withoutSandbox.map((each) => resolve(dirname(file), each)) });
}

function signerOf(entry: SignerEntry): TrustedSigner | Mismatch {
  const { name, publicKey: text, skills, notBefore, notAfter, revoked = false } = entry;
  const { withoutSandbox = [] } = entry;
  const publicKey = parseKeyText(text);
  if (!publicKey) {
    const expected = 'a public key of 43 base64url characters';
    return { pointer: '/publicKey', found: text.slice(0, 80), expected };
  }
  const times = { notBefore: Number.NEGATIVE_INFINITY, notAfter: Number.POSITIVE_INFINITY };
  for (const [field, timestamp] of Object.entries({ notBefore, notAfter })) {
    if (timestamp === undefined) continue;
    const ms = parseTimestamp(timestamp, { date: true, local: true });
    const expected = 'a time such as 2027-01-31 or 2027-01-31T12:00:00Z';
    if (ms === undefined) return { pointer: `/${field}`, found: timestamp, expected };
    times[field as keyof typeof times] = ms;
  }
  return {
    name,
    publicKey,
    keyid: keyIdOf(publicKey),
    skills: skills?.map(patternOf),
    notBeforeMs: times.notBefore,
    notAfterMs: times.notAfter,
    isRevoked: revoked,
    withoutSandbox,
  };
}

const patternOf = (glob: string): RegExp => new RegExp(`^${glob.replaceAll('*', '.*')}$`);

type Refusal = Pick<ErrorDetails['SIGNATURE_REFUSED'], 'why' | 'reason'>;

/**
 * Returns a currently trusted signer of the package. Fails with SIGNATURE_REFUSED and a reason for
 * each signature.
 */
export function verifySignatures(
  signed: SignedPackage,
  signers: readonly TrustedSigner[],
  nowMs: number,
): Result<TrustedSigner> {
  const { manifest } = signed.skill;
  const refusals: Refusal[] = [];
  let encoded: Uint8Array | undefined;
  const payload = (): Uint8Array => {
    encoded ??= payloadOf(signed);
    return encoded;
  };
  for (const signature of signed.signatures) {
    const checked = verifyOne(signature, signed, signers, nowMs, payload);
    if ('keyid' in checked) return success(checked);
    refusals.push(checked);
  }
  const why = refusals.find((each) => each.why !== 'unknown-key')?.why ?? refusals[0]?.why;
  const reason = refusals.map((each) => each.reason).join('; ') || 'the package is unsigned';
  return failure('SIGNATURE_REFUSED', {
    package: `${manifest.name}@${manifest.version}`,
    why: why ?? 'unsigned',
    reason,
  });
}

/** Returns every signer whose signature on the package is currently valid. */
export function validSignersOf(
  signed: SignedPackage,
  signers: readonly TrustedSigner[],
  nowMs: number,
): readonly TrustedSigner[] {
  return signed.signatures.flatMap((signature) => {
    const checked = verifySignatures({ ...signed, signatures: [signature] }, signers, nowMs);
    return checked.ok ? [checked.value] : [];
  });
}

function verifyOne(
  signature: PackageSignature,
  signed: SignedPackage,
  signers: readonly TrustedSigner[],
  nowMs: number,
  payload: () => Uint8Array,
): TrustedSigner | Refusal {
  const own = signers.filter(({ keyid }) => keyid === signature.keyid);
  const [first, ...others] = own;
  const key = signature.keyid.slice(0, 12);
  if (!first) {
    const distrust =
      signers.length === 0
        ? 'but this node has no trusted signers'
        : 'which is not a trusted signer on this node';
    return { why: 'unknown-key', reason: `the package is signed by key ${key}, ${distrust}` };
  }
  // A key may have several entries, for different skills or periods. A revocation in any of them
  // applies to all.
  const revoked = own.find(({ isRevoked }) => isRevoked);
  const entries = revoked ? [revoked] : [first, ...others];
  const checked = entries.map((signer) => verifyEntry(signer, signature, signed, nowMs, payload));
  return checked.find((each) => 'keyid' in each) ?? (checked[0] as Refusal);
}

function verifyEntry(
  signer: TrustedSigner,
  signature: PackageSignature,
  signed: SignedPackage,
  nowMs: number,
  payload: () => Uint8Array,
): TrustedSigner | Refusal {
  const { name } = signer;
  const key = signature.keyid.slice(0, 12);
  if (signer.isRevoked) return { why: 'revoked', reason: `the key ${key} of ${name} is revoked` };
  if (nowMs < signer.notBeforeMs)
    return { why: 'too-early', reason: `the key ${key} of ${name} is not valid yet` };
  if (nowMs > signer.notAfterMs)
    return { why: 'expired', reason: `the key ${key} of ${name} has expired` };
  const { name: skill } = signed.skill.manifest;
  if (signer.skills && !signer.skills.some((pattern) => pattern.test(skill)))
    return { why: 'other-skills', reason: `${name} may not sign skills named ${skill}` };
  if (!isValidSignature(signature, signer, signed, payload))
    return { why: 'wrong', reason: `the signature of ${name} does not match the package content` };
  return signer;
}

/** Caches signature checks for each package object. This is safe because packages are immutable. */
const verdicts = new WeakMap<SignedPackage, Map<string, boolean>>();

function isValidSignature(
  signature: PackageSignature,
  signer: TrustedSigner,
  signed: SignedPackage,
  payload: () => Uint8Array,
): boolean {
  const known = verdicts.getOrInsertComputed(signed, () => new Map<string, boolean>());
  const name = `${signature.keyid} ${signature.sig}`;
  const verdict = known.get(name) ?? isSignatureOf(signature, signer.publicKey, payload());
  known.set(name, verdict);
  return verdict;
}
