/** Checks the `replicas` setting before a node or a group starts. */
import { BUCKETS, failure, type Log, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { openJetStreamState } from '../../store/index.ts';
import { dialNats, type NatsAccess } from '../../transport/index.ts';

/** Checks what needs no server. Fails with ARGUMENT_INVALID. */
export function checkReplicas(replicas: number | undefined, isEmbedded: boolean): Result<void> {
  if (replicas === undefined || replicas === 1) return success(undefined);
  const refuse = (expected: string): Result<never> =>
    failure('ARGUMENT_INVALID', { argument: 'replicas', found: String(replicas), expected });
  if (!Number.isInteger(replicas) || replicas < 1 || replicas > 5)
    return refuse('a whole number from 1 to 5');
  if (!isEmbedded) return success(undefined);
  return refuse(
    `1, because the nats-server that Skein starts keeps one copy; for more, pass the URLs of ${replicas} clustered JetStream servers with --nats`,
  );
}

/**
 * Applies the setting to the members' bucket, so that a group fails once instead of in every node.
 * Fails with NATS_FAILED if NATS cannot hold that many copies.
 */
export async function tryReplicas(
  access: NatsAccess,
  cluster: string,
  replicas: number,
  log: Log,
): Promise<Result<void>> {
  const nats = await dialNats({ ...access, name: 'replicas', log, isSecond: true });
  // Joining reports an unreachable server, or waits for it.
  if (!nats.ok) return success(undefined);
  const { timers } = realPorts;
  const name = BUCKETS.members;
  const state = await openJetStreamState({
    nats: nats.value,
    timers,
    log,
    cluster,
    name,
    replicas,
  });
  await nats.value.close();
  return state.ok ? success(undefined) : state;
}
