/** Skill packages: loading, bundling, signing, the registry, and the built-in skills. */

export { loadAskModel, loadBuiltIns, loadCodeRunner, loadedCodeRunner } from './built-in/load.ts';
export { originOf } from './bundler/build-origins.ts';
export { declaredExports, globalsIn } from './bundler/bundle.ts';
export { bundleLineOf, debugMapIn, debugMapOf } from './bundler/debug-map.ts';
export { ImportBoundary } from './bundler/importable-paths.ts';
export { checkerOptionsOf } from './bundler/tsconfig-paths.ts';
export { scanDeployment } from './deployments/build.ts';
export { compress, decompress, versionOf } from './deployments/bundles.ts';
export { definitionFiles } from './deployments/definition-files.ts';
export {
  type DefinedNames,
  type DeployedPackages,
  namesIn,
  packagesOf,
  reusesContext,
} from './deployments/packages.ts';
export { type DeployedCode, readUpload } from './deployments/read-upload.ts';
export { probeSourceBuilder, SourceBuilder } from './deployments/source-builder.ts';
export { type UnpackUpload, unpackUpload } from './deployments/unpack-upload.ts';
export { isActorFile } from './packages/actor-file.ts';
export { manifestOfActor } from './packages/actor-manifest.ts';
export { packageOf } from './packages/content-hash.ts';
export { DefinitionSandbox } from './packages/definition-sandbox.ts';
export { earlierBuildOf, withLegacyBuild } from './packages/earlier-build.ts';
export { splitDefinitionPath, withReusedContext } from './packages/named-exports.ts';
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
} from './packages/package-file.ts';
export { typesOfSchema } from './packages/schema-types.ts';
export {
  bundleFolder,
  findEntry,
  folderIdOf,
  loadPackageIn,
  loadSkillPackage,
  readManifest,
} from './packages/skill-package.ts';
export { SkillCatalog } from './registry/catalog.ts';
export {
  type Evaluation,
  type Generation,
  Lineages,
  PROMOTION_RECEIPTS_MAX,
  type Promotion,
  PromotionSchema,
} from './registry/lineage.ts';
export {
  folderPackageStore,
  memoryPackageStore,
  type PackageStore,
} from './registry/package-store.ts';
export type { PublishOptions } from './registry/publication.ts';
export { type RegistryEntry, type RegistryTrust, SkillRegistry } from './registry/registry.ts';
export { RegistryReplica } from './registry/replica.ts';
export { isSignificant } from './registry/sequential-test.ts';
export { mergeStoredSkills, type StoredSkill } from './registry/stored-skill.ts';
export { type Comparison, compareVersions, type Sample } from './registry/version-comparison.ts';
export {
  keyIdOf,
  makeSignerKey,
  type PackageSignature,
  preAuthentication,
  readSignerKey,
  readTrustedSigners,
  type SignerKey,
  type TrustedSigner,
  TrustFile,
  verifySignatures,
} from './signing/index.ts';
