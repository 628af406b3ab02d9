/** `skein invite NAME`: creates a token with which one node or group can join this cluster. */

import { invite, readClusterPlace, urlToDial } from '../../cluster/index.ts';
import { failure, type Result, type Settings } from '../../contracts/index.ts';
import { NODE_FEATURES } from '../../features/index.ts';
import { realPorts } from '../../host/index.ts';
import { groupDirOf, inspectNodeKey } from '../../runtime/data-directory/index.ts';
import { joinGuardReader } from '../../runtime/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { dialNats, isAuthFailure, keyText, nodeKeyOf } from '../../transport/index.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { findRunning } from '../shared/running.ts';

const LOOPBACK = /^\w+:\/\/(127\.|localhost|\[::1\])/;

export interface InviteOptions
  extends GlobalOptions,
    Pick<Settings, 'nats' | 'natsCreds' | 'natsCa'> {}

/** The flags say how this command reaches NATS. The invitation names the URL of the running node. */
export async function inviteCommand(name: string, options: InviteOptions): Promise<number> {
  const { data, json } = options;
  const dataDir = groupDirOf(data) ?? data;
  const running = await findRunning(dataDir);
  const { cluster, nats } = running ?? {};
  if (!cluster || !nats) return reportError(noCluster(dataDir, running !== undefined).error, json);
  const key = inspectNodeKey(dataDir);
  if (!key.ok) return reportError(key.error, json);
  const by = key.value ? keyText(nodeKeyOf(key.value.seed).publicKey) : '';
  const place = readClusterPlace(dataDir);
  const kept = place.ok ? place.value : undefined;
  const { natsCreds = kept?.natsCreds, natsCa = kept?.natsCa } = options;
  const asked = await dialNats({
    url: options.nats ?? urlToDial(nats, kept),
    name: 'skein invite',
    log: silentLog(realPorts.clock),
    ...(key.value ? { keySeed: key.value.seed } : {}),
    ...(natsCreds === undefined ? {} : { credsFile: natsCreds }),
    ...(natsCa === undefined ? {} : { caFile: natsCa }),
  });
  // An invitation is useless if NATS is unreachable. An external server may also refuse this command
  // for lack of the password, which is not stored.
  const hasCredentials = options.nats?.includes('@') || options.natsCreds !== undefined;
  if (asked.ok) await asked.value.close();
  else if (hasCredentials || kept?.nats === undefined || !isAuthFailure(asked.error))
    return reportError(asked.error, json);
  const invited = invite({
    dataDir,
    cluster,
    by,
    nats,
    name,
    ports: realPorts,
    readGuard: joinGuardReader(NODE_FEATURES),
  });
  if (!invited.ok) return reportError(invited.error, json);
  if (json) printJson({ invitation: invited.value, cluster, nats, name });
  else {
    printLine(invited.value);
    printNote(
      `This invitation lets ${name} join cluster ${cluster} once, within 24 hours. Treat it as a password.`,
    );
    printNote('On the joining machine, run: skein up --join INVITATION');
  }
  if (LOOPBACK.test(nats))
    printNote(
      `warning: NATS at ${nats} is only reachable from this machine. For other machines, start the cluster with --nats URL.`,
    );
  return 0;
}

function noCluster(dataDir: string, isRunning: boolean): Extract<Result<never>, { ok: false }> {
  if (!isRunning)
    return failure('NODE_UNREACHABLE', { endpoint: dataDir, reason: 'no node is running' });
  return failure('ARGUMENT_INVALID', {
    argument: '--data',
    found: `${dataDir}, whose node is not in a cluster`,
    expected: 'a group (skein up --nodes N) or a node started with --cluster NAME',
  });
}
