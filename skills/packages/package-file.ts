/**
 * The package file, `<name>-<version>.skein.json`: a DSSE envelope around the canonical JSON (RFC
 * 8785) of the manifest, bundled module, bill of materials and content hash. It is not an archive,
 * so it contains no paths. A package always encodes to the same bytes.
 */
import { createHash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import {
  canonicalJson,
  checker,
  failure,
  LIMITS,
  type Mismatch,
  type Result,
  reasonOf,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { invalidJson, ManifestSchema } from '../../contracts/schemas.ts';
import { readBounded } from '../../host/index.ts';
import {
  EnvelopeSchema,
  PAYLOAD_TYPE,
  type PackageSignature,
  signatureBy,
} from '../signing/dsse.ts';
import type { SignerKey } from '../signing/signer-key.ts';
import { packageOf } from './content-hash.ts';

const SbomSchema = Type.Object(
  {
    bomFormat: Type.Literal('CycloneDX'),
    specVersion: Type.Literal('1.6'),
    components: Type.Array(Type.Object({})),
  },
  { description: 'CycloneDX 1.6' },
);

/** What a registry stores for a published package in addition to its manifest and source. */
export const PublicationSchema = Type.Object(
  {
    sbom: SbomSchema,
    signatures: EnvelopeSchema.properties.signatures,
    yanked: Type.Optional(Type.String({ minLength: 1, maxLength: 200 })),
  },
  { additionalProperties: false },
);

const PayloadSchema = Type.Object(
  {
    manifest: ManifestSchema,
    source: Type.String({ minLength: 1, maxLength: LIMITS.skillSourceBytes }),
    sbom: SbomSchema,
    contentHash: Type.String({ pattern: '^[0-9a-f]{64}$' }),
  },
  { additionalProperties: false },
);

/** A software bill of materials, which lists the bundled dependencies. */
export type Sbom = Static<typeof SbomSchema>;

/** An immutable package with its bill of materials and signatures. */
export interface SignedPackage {
  readonly skill: SkillPackage;
  readonly sbom: Sbom;
  /** This is empty for an unsigned package. */
  readonly signatures: readonly PackageSignature[];
}

const checkEnvelope = checker(EnvelopeSchema);
const checkPayload = checker(PayloadSchema);

/** Returns the default file name of a package. */
export const packageFileName = ({ skill }: Pick<SignedPackage, 'skill'>): string =>
  `${skill.manifest.name}-${skill.manifest.version}.skein.json`;

/** Returns the bytes that signatures cover. */
export function payloadOf({ skill, sbom }: SignedPackage): Uint8Array {
  const { manifest, source, contentHash } = skill;
  return Buffer.from(canonicalJson({ manifest, source, sbom, contentHash }));
}

/** Encodes a package file. */
export function encodePackage(signed: SignedPackage): Uint8Array {
  const payload = Buffer.from(payloadOf(signed)).toString('base64');
  const { signatures } = signed;
  return Buffer.from(`${canonicalJson({ payload, payloadType: PAYLOAD_TYPE, signatures })}\n`);
}

/** Returns the hex SHA-256 of a package file, which covers both content and signatures. */
export const fileHashOf = (bytes: Uint8Array): string =>
  createHash('sha256').update(bytes).digest('hex');

/** Adds a signature, replacing any earlier one by the same key. */
export function signPackage(signed: SignedPackage, key: SignerKey): SignedPackage {
  const added = signatureBy(key, payloadOf(signed));
  const others = signed.signatures.filter(({ keyid }) => keyid !== added.keyid);
  return { ...signed, signatures: [...others, added] };
}

/**
 * Reads and parses a package file. Fails with FILE_UNREADABLE, PACKAGE_INVALID or PACKAGE_TAMPERED.
 */
export async function readPackageFile(file: string): Promise<Result<SignedPackage>> {
  const text = await readBounded(file, LIMITS.packageBytes);
  return text.ok ? parsePackage(text.value, file) : text;
}

/**
 * Parses a package file without verifying its signatures (see `verifySignatures`). Fails with
 * PACKAGE_INVALID or PACKAGE_TAMPERED.
 */
export function parsePackage(text: string, file: string): Result<SignedPackage> {
  const invalid = (mismatch: Mismatch) => failure('PACKAGE_INVALID', { file, ...mismatch });
  if (text.length > LIMITS.packageBytes) {
    const expected = `at most ${LIMITS.packageBytes}`;
    return invalid({ pointer: '/', found: `${text.length} characters`, expected });
  }
  const envelope = readJson(text);
  if (!envelope.ok) return invalid({ pointer: '/', found: envelope.reason, expected: 'JSON' });
  const opened = checkEnvelope(envelope.value);
  if (!opened.ok) return invalid(opened.mismatch);
  const { payload, signatures } = opened.value;
  if (new Set(signatures.map(({ keyid }) => keyid)).size < signatures.length)
    return invalid({
      pointer: '/signatures',
      found: 'two signatures by one key',
      expected: 'one signature per key',
    });
  const bytes = Buffer.from(payload, 'base64');
  if (bytes.toString('base64') !== payload)
    return invalid({ pointer: '/payload', found: 'non-canonical text', expected: 'base64' });
  const content = readCanonical(bytes);
  if ('pointer' in content) return invalid(content);
  const problem = invalidJson(content.value);
  if (problem) return invalid({ ...problem, pointer: `/payload${problem.pointer}` });
  const checked = checkPayload(content.value);
  if (!checked.ok) {
    const pointer = `/payload${checked.mismatch.pointer === '/' ? '' : checked.mismatch.pointer}`;
    return invalid({ ...checked.mismatch, pointer });
  }
  const { manifest, source, sbom, contentHash } = checked.value;
  const skill = packageOf(manifest, source);
  if (skill.contentHash === contentHash) return success({ skill, sbom, signatures });
  const reason = `the content hashes to ${skill.contentHash.slice(0, 12)}, but the package declares ${contentHash.slice(0, 12)}`;
  return failure('PACKAGE_TAMPERED', { package: file, reason });
}

type ReadJson =
  { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly reason: string };

function readJson(text: string): ReadJson {
  try {
    return { ok: true, value: JSON.parse(text) };
  } catch (thrown) {
    return { ok: false, reason: reasonOf(thrown) };
  }
}

/**
 * Accepts only the one canonical encoding of a value: sorted keys, no duplicate keys, and valid
 * UTF-8.
 */
function readCanonical(bytes: Uint8Array): { readonly value: unknown } | Mismatch {
  const expected = 'canonical JSON (RFC 8785)';
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    const value: unknown = JSON.parse(text);
    if (canonicalJson(value) === text) return { value };
    return { pointer: '/payload', found: 'non-canonical JSON', expected };
  } catch (thrown) {
    return { pointer: '/payload', found: reasonOf(thrown), expected };
  }
}
