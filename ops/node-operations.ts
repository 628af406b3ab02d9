/** Attaches alerts and backups to a node, through the same interface as the optional features. */
import type { FeatureModule } from '../runtime/index.ts';
import { alertObserver, clusterObserverOf } from './alerts/alert-observer.ts';
import { Alerts } from './alerts/alerts.ts';
import { shareClusterAlerts } from './alerts/cluster-alerts-actor.ts';
import { backUp } from './backup/data-directory.ts';

export const feature: FeatureModule = {
  attach: ({ node, options, ports, membership, notify, stopping, isAssembled }) => {
    const { dataDir, alertsTo } = options;
    const { clock, timers } = ports;
    const ask = membership && shareClusterAlerts(node.system, () => alerts.ofCluster());
    const alerts: Alerts = new Alerts({
      node: node.id,
      clock,
      timers,
      log: node.system.log,
      notify,
      channel: alertsTo,
      names: () => node.members.names(),
      canObserve: isAssembled,
      observe: alertObserver({ node, clock, place: membership, dataDir }),
      fromObserver: async () => {
        const observer = clusterObserverOf(node.id, membership);
        if (membership?.isConnected() === false) return undefined;
        return observer === node.id ? [] : ask?.(observer);
      },
    });
    // A node that is stopping would otherwise alert about its own shutdown.
    stopping.addEventListener('abort', () => alerts.close());
    return {
      hooks: { alerts, backUp: (folder) => backUp(dataDir, folder) },
      stop: () => alerts.close(),
    };
  },
};
