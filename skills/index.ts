/** Skill packages: how they are loaded, which of them a node holds, and the built-in ones. */

export { loadBuiltIns } from './built-ins.ts';
export { declaredExports, globalsIn } from './bundle.ts';
export { SkillCatalog } from './catalog.ts';
export { type Comparison, compareVersions, type Sample } from './fitness.ts';
export { type HeldSkill, merged } from './held-skill.ts';
export { ImportBoundary } from './import-boundary.ts';
export { type Generation, Lineages, type Promotion, PromotionSchema } from './lineage.ts';
export {
  encodePackage,
  fileHashOf,
  packageFileName,
  parsePackage,
  payloadOf,
  readPackageFile,
  type Sbom,
  type SignedPackage,
  signPackage,
} from './package-file.ts';
export { folderPackageStore, memoryPackageStore, type PackageStore } from './package-store.ts';
export type { PublishOptions } from './publication.ts';
export { type RegistryEntry, type RegistryTrust, SkillRegistry } from './registry.ts';
export { RegistryReplica } from './replica.ts';
export {
  judgeSignatures,
  keyIdOf,
  makeSignerKey,
  type PackageSignature,
  preAuthentication,
  readSignerKey,
  readTrustedSigners,
  type SignerKey,
  type TrustedSigner,
  TrustFile,
} from './signing/index.ts';
export {
  bundleFolder,
  findEntry,
  loadSkillPackage,
  packageOf,
  placeOf,
  readManifest,
} from './skill-package.ts';
export { packageToHold } from './unbundled-source.ts';
