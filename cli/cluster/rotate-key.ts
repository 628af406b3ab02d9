/** `skein members rotate-key`. */
import { invariant, sleep } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import {
  type ClusterAccess,
  type DataKeyStatus,
  dataKeyStatus,
  startKeyRotation,
} from '../../ops/index.ts';
import { printJson, printLine, printNote, reportError } from '../shared/output.ts';
import { describeDataKey, inCluster, type MembersOptions, recordChanges } from './members.ts';

export interface RotateKeyOptions extends MembersOptions {
  readonly wait: boolean;
}

const POLL_MS = 1_000;

export async function rotateKeyCommand(options: RotateKeyOptions): Promise<number> {
  const { json, wait } = options;
  const note = json ? (): void => undefined : printNote;
  const rotated = await inCluster(options, async (access) => {
    const isNew = await startKeyRotation(access);
    if (!isNew) note('A rotation is in progress already, so no other was started.');
    const status = await dataKeyStatus(access);
    invariant(status, 'a rotation has a record');
    if (isNew) await recordChanges(options, [{ type: 'data-key.rotated', id: status.id }]);
    return wait ? follow(access, status, note) : status;
  });
  if (!rotated.ok) return reportError(rotated.error, json);
  if (json) printJson({ dataKey: rotated.value });
  else printLine(describeDataKey(rotated.value));
  return 0;
}

/** Outlasts an outage of NATS, as the rotation does. */
async function follow(
  access: ClusterAccess,
  first: DataKeyStatus,
  note: (line: string) => void,
): Promise<DataKeyStatus> {
  let [status, shown] = [first, ''];
  while (status.stage !== 'finished' && status.number === first.number) {
    const line = describeDataKey(status);
    if (line !== shown) note(line);
    shown = line;
    await sleep(realTimers, POLL_MS);
    const unreachable = { ...status, problem: 'NATS is unavailable' };
    status = (await dataKeyStatus(access).catch(() => undefined)) ?? unreachable;
  }
  return status;
}
