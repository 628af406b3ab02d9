/** Attaches alerts and backups to a node, through the same interface as the optional features. */
import { type FeatureModule, workOf } from '../runtime/index.ts';
import { alertObserver, clusterObserverOf } from './alerts/alert-observer.ts';
import { Alerts } from './alerts/alerts.ts';
import { peerAlerts, shareClusterAlerts } from './alerts/peer-alerts.ts';
import { backUp } from './backup/data-directory.ts';

export const feature: FeatureModule = {
  attach: ({ node, options, ports, membership, metrics, notify, stopping, isAssembled }) => {
    const { dataDir, alertsTo, alertBacklogMs: backlogAgeMs } = options;
    const { clock, timers } = ports;
    const ask =
      membership &&
      peerAlerts({
        askOthers: (isCached) => workOf(node).alertsOfOthers(isCached),
        observer: () => [clusterObserverOf(node.id, membership)].find((each) => each !== node.id),
        askObserver: shareClusterAlerts(node.system, () => alerts.ofCluster()),
        wallMs: () => clock.wallMs(),
      });
    const alerts: Alerts = new Alerts({
      node: node.id,
      clock,
      timers,
      log: node.system.log,
      notify,
      channel: alertsTo,
      names: () => node.members.names(),
      canObserve: isAssembled,
      observe: alertObserver({
        node,
        clock,
        timers,
        metrics,
        place: membership,
        dataDir,
        backlogAgeMs,
      }),
      fromOthers: async (isCached) =>
        ask && membership.isConnected() ? ask(isCached) : { alerts: [], isComplete: !membership },
    });
    // A node that is stopping would otherwise alert about its own shutdown.
    stopping.addEventListener('abort', () => alerts.close());
    return {
      hooks: { alerts, backUp: (folder) => backUp(dataDir, folder) },
      stop: () => alerts.close(),
    };
  },
};
