/** The identity of a package's content. */
import { createHash } from 'node:crypto';
import { canonicalJson, type SkillManifest, type SkillPackage } from '../../contracts/index.ts';

/** Creates a package from a manifest and its JavaScript module. The content hash covers both. */
export function packageOf(manifest: SkillManifest, source: string): SkillPackage {
  const hash = createHash('sha256').update(canonicalJson(manifest)).update('\0').update(source);
  return { manifest, source, contentHash: hash.digest('hex') };
}
