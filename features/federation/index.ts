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
    return {
      hooks: { remoteSteps: forwarder },
      ready: () => {
        if (options.resumesRuns !== false) void forwarder.withdrawAll(runIndex);
      },
      stop: () => forwarder.close(),
    };
  },
};
