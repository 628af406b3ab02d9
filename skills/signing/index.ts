/** Package signatures, signing keys and trusted signers. */
export { keyIdOf, PAYLOAD_TYPE, type PackageSignature, preAuthentication } from './dsse.ts';
export { makeSignerKey, readSignerKey, type SignerKey } from './signer-key.ts';
export { TrustFile, type TrustFileOptions } from './trust-file.ts';
export {
  readTrustedSigners,
  type TrustedSigner,
  validSignersOf,
  verifySignatures,
} from './trusted-signers.ts';
