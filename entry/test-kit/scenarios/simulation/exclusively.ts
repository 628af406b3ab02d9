/** Prepares this thread for a simulation. */
import {
  installSynchronousBrotli,
  installVirtualGlobals,
} from '../../../../chaos/environment/index.ts';
import { limitConcurrency } from '../../../../contracts/index.ts';
import { shareEvaluations } from '../../../../sandbox/index.ts';
import { ignoreGuestRejections } from '../../workflows/vm-sandbox.ts';
import { finishRealWork } from './own-code.ts';

/** A simulation replaces globals and records coverage, so a thread runs one at a time. */
const oneAtATime = limitConcurrency(1);

/** Calls `simulate` once no other simulation runs on this thread. */
export const exclusively = <T>(simulate: () => Promise<T>): Promise<T> =>
  oneAtATime(async () => {
    using _globals = installVirtualGlobals();
    using _brotli = installSynchronousBrotli();
    using _evaluations = shareEvaluations();
    using _rejections = ignoreGuestRejections();
    try {
      return await simulate();
    } finally {
      // The garbage of a seed is released only in a turn of the real event loop.
      await finishRealWork();
    }
  });
