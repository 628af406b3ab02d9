/** `skein invite NAME`: text by which one node, or one group of nodes, joins the cluster of what runs here. */

import { invite, readPlace, urlToDial } from '../../cluster/index.ts';
import { failure, type Result } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { groupDirOf, inspectNodeKey } from '../../runtime/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { dialNats, keyText, nodeKeyOf } from '../../transport/index.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { whatRuns } from '../shared/running.ts';

const LOOPBACK = /^\w+:\/\/(127\.|localhost|\[::1\])/;

export async function inviteCommand(name: string, options: GlobalOptions): Promise<number> {
  const { data, json } = options;
  const dataDir = groupDirOf(data) ?? data;
  const running = await whatRuns(dataDir);
  const { cluster, nats } = running ?? {};
  if (!cluster || !nats) return reportError(noCluster(dataDir, running !== undefined).error, json);
  const key = inspectNodeKey(dataDir);
  if (!key.ok) return reportError(key.error, json);
  const by = key.value ? keyText(nodeKeyOf(key.value.seed).publicKey) : '';
  const place = readPlace(dataDir);
  const kept = place.ok ? place.value : undefined;
  const { natsCreds, natsCa } = kept ?? {};
  const asked = await dialNats({
    url: urlToDial(nats, kept),
    name: 'skein invite',
    log: silentLog(realPorts.clock),
    ...(key.value ? { keySeed: key.value.seed } : {}),
    ...(natsCreds === undefined ? {} : { credsFile: natsCreds }),
    ...(natsCa === undefined ? {} : { caFile: natsCa }),
  });
  // A guest would come in vain.
  if (!asked.ok) return reportError(asked.error, json);
  await asked.value.close();
  const invited = invite({ dataDir, cluster, by, nats, name, ports: realPorts });
  if (!invited.ok) return reportError(invited.error, json);
  if (json) printJson({ invitation: invited.value, cluster, nats, name });
  else {
    printLine(invited.value);
    printNote(`lets ${name} into cluster ${cluster}, once and within a day: keep it as a password`);
    printNote('there: skein up --join INVITATION');
  }
  if (LOOPBACK.test(nats))
    printNote(
      `its NATS at ${nats} is for this machine alone; for others start the cluster with --nats URL`,
    );
  return 0;
}

function noCluster(dataDir: string, isRunning: boolean): Extract<Result<never>, { ok: false }> {
  if (!isRunning)
    return failure('NODE_UNREACHABLE', { endpoint: dataDir, reason: 'nothing runs there' });
  return failure('ARGUMENT_INVALID', {
    argument: '--data',
    found: `${dataDir}, whose node is in no cluster`,
    expected: 'a group (skein up --nodes N) or a node that was started with --cluster NAME',
  });
}
