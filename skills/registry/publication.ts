/** The version rules for publishing, shared by the local registry and the cluster index. */
import { compare } from 'semver';
import { type Failure, failure } from '../../contracts/index.ts';

export interface PublishedVersion {
  readonly version: string;
  readonly contentHash: string;
}

/** Overrides of the default publishing rules. */
export interface PublishOptions {
  /** Allows publishing a version below the highest one. Default: false. */
  readonly allowOlder?: boolean;
}

/**
 * Checks a new version against the published ones. A version's content is immutable, even when
 * yanked. A new version must be the highest, because an older one could reintroduce a fixed bug.
 */
export function checkPublishable(
  skill: string,
  offered: PublishedVersion,
  published: readonly PublishedVersion[],
  { allowOlder = false }: PublishOptions,
): Failure<'VERSION_REFUSED'> | undefined {
  const { version, contentHash } = offered;
  const refuse = (reason: string) => failure('VERSION_REFUSED', { skill, version, reason });
  const same = published.find((each) => each.version === version);
  if (same) {
    if (same.contentHash === contentHash) return undefined;
    const [existing, found] = [same.contentHash.slice(0, 12), contentHash.slice(0, 12)];
    return refuse(
      `this version is already registered with content hash ${existing}, but the package has ${found}; use a new version number`,
    );
  }
  const [highest] = [...published].sort((a, b) => compare(b.version, a.version));
  if (!highest || allowOlder || compare(version, highest.version) > 0) return undefined;
  return refuse(`the newer version ${highest.version} is already published`);
}
