/** Federation: steps and plans that run in peer clusters. */
import type { FeatureModule } from '../../runtime/index.ts';
import { Forwarder } from './forwarder.ts';

export const feature: FeatureModule = {
  attach: ({ node, options, ports, journal, halted, policy, runIndex }) => {
    const forwarder = new Forwarder({
      dataDir: options.dataDir,
      clock: ports.clock,
      timers: ports.timers,
      random: ports.random,
      http: ports.http,
      log: node.system.log,
      journal,
      halted,
      permit: policy.permitForward,
    });
    const withdrawAll = (): void => {
      if (options.resumesRuns !== false) void forwarder.withdrawAll(runIndex);
    };
    return {
      hooks: { remoteSteps: forwarder },
      ready: withdrawAll,
      runsAcquired: withdrawAll,
      stop: () => forwarder.close(),
    };
  },
};
