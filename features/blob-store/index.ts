/** The blob store: large values and packages in a folder, a NATS bucket, S3 or IPFS, encrypted. */

import { MIB } from '../../contracts/index.ts';
import type { FeatureModule } from '../../runtime/index.ts';
import { backendAt } from './backends.ts';
import { ContentStore } from './content-store.ts';

export const feature: FeatureModule = {
  openBlobStore: (address, { timers, log }, bucketMiB) =>
    new ContentStore(
      address,
      { timers, log },
      backendAt(address, log, { bucketBytes: bucketMiB && bucketMiB * MIB }),
    ),
};
