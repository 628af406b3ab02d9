/** Attaches alerts and backups to a node, through the same interface as the optional features. */
import type { FeatureModule } from '../runtime/index.ts';
import { Alerts, alertObserver } from './alerts/alerts.ts';
import { backUp } from './backup.ts';

export const feature: FeatureModule = {
  attach: ({ node, options: { dataDir, alertsTo }, ports, membership, notify, stopping }) => {
    const { clock, timers } = ports;
    const alerts = new Alerts({
      node: node.id,
      clock,
      timers,
      log: node.system.log,
      notify,
      channel: alertsTo,
      observe: alertObserver({ node, clock, place: membership, dataDir }),
    });
    // A node that is stopping would otherwise alert about its own shutdown.
    stopping.addEventListener('abort', () => alerts.close());
    return {
      hooks: { alerts, backUp: (folder) => backUp(dataDir, folder) },
      stop: () => alerts.close(),
    };
  },
};
