/** The blob store: large values and packages in a folder, a NATS bucket, S3 or IPFS, encrypted. */
import type { FeatureModule } from '../../runtime/index.ts';
import { ContentStore } from './content-store.ts';

export const feature: FeatureModule = {
  openBlobStore: (address, { timers, log }) => new ContentStore(address, { timers, log }),
};
