/** Decides which messages from other nodes a supervisor accepts. By default another node can only read its report. */
import Type from 'typebox';
import {
  checker,
  closed,
  isSafeName,
  printable,
  type SkeinError,
  skeinError,
} from '../contracts/index.ts';
import type { ActorContext, ActorModule, RemoteMessage } from '../kernel/index.ts';
import type { ChildSpec } from './child-spec.ts';

/** The part of a supervisor's state that the decision depends on. */
interface Supervision {
  readonly remoteModules: readonly ActorModule[];
  readonly children: ReadonlyMap<string, { readonly spec: ChildSpec }>;
}

const QUOTED_LENGTH_MAX = 200;

const checkRemoteSpec = checker(
  Type.Object(
    {
      name: Type.String(),
      actor: Type.Object(
        {
          module: Type.Object(
            { url: Type.String(), exportName: Type.Optional(Type.String()) },
            closed,
          ),
          thread: Type.String(),
          args: Type.Optional(Type.Unknown()),
        },
        closed,
      ),
      restart: Type.Optional(Type.Enum(['permanent', 'transient', 'temporary'])),
    },
    closed,
  ),
);

/** Returns REMOTE_CONTROL_REFUSED, or undefined if the supervisor may handle the message. */
export function refuseRemoteControl(
  supervision: Supervision,
  message: RemoteMessage,
  ctx: ActorContext,
): SkeinError | undefined {
  const reason = reasonToRefuse(supervision, message, ctx);
  if (reason === undefined) return undefined;
  return skeinError('REMOTE_CONTROL_REFUSED', {
    supervisor: ctx.self.address,
    node: message.node,
    type: message.type,
    reason,
  });
}

/** Messages are accepted by name, so one that is added to the supervisor later is local until it is listed here. */
function reasonToRefuse(
  supervision: Supervision,
  { type, payload }: RemoteMessage,
  ctx: ActorContext,
): string | undefined {
  if (type === 'report') return undefined;
  if (type !== 'startChild' && type !== 'stopChild') return 'only its own node may send this';
  if (supervision.remoteModules.length === 0) return 'it lists no remoteModules';
  return type === 'startChild'
    ? reasonNotToStart(supervision, payload, ctx)
    : reasonNotToStop(supervision, payload);
}

/** Whatever would make the spawn throw is refused here: a throw would restart the supervisor and all its children. */
function reasonNotToStart(
  { remoteModules }: Supervision,
  payload: unknown,
  ctx: ActorContext,
): string | undefined {
  const checked = checkRemoteSpec(payload);
  if (!checked.ok)
    return 'expected { name, actor: { module: { url, exportName? }, thread, args? }, restart? }';
  const { name, actor } = checked.value;
  if (!isListed(actor.module, remoteModules)) {
    const { url, exportName = 'default' } = actor.module;
    return `export ${quoted(exportName)} of ${quoted(url)} is not in its remoteModules`;
  }
  if (!isSafeName(name))
    return `the name ${quoted(name)} is invalid: use up to 64 letters, digits, ".", "_" or "-"`;
  if (ctx.children.some((child) => child.name === name))
    return `it already has a child named ${quoted(name)}`;
  const threads: readonly string[] = ['anywhere', ctx.system.thread, ...ctx.system.remote.threads];
  if (!threads.includes(actor.thread))
    return `there is no thread ${quoted(actor.thread)}: use one of ${threads.join(', ')}`;
  return undefined;
}

function reasonNotToStop(
  { remoteModules, children }: Supervision,
  name: unknown,
): string | undefined {
  if (typeof name !== 'string') return 'expected the name of a child';
  const actor = children.get(name)?.spec.actor;
  // Stopping a child that does not exist changes nothing, and a retried stop must be able to succeed.
  if (actor === undefined) return undefined;
  if (!('definition' in actor) && isListed(actor.module, remoteModules)) return undefined;
  return `the child ${quoted(name)} was not started from one of its remoteModules`;
}

const isListed = (
  { url, exportName = 'default' }: ActorModule,
  listed: readonly ActorModule[],
): boolean =>
  listed.some((each) => each.url === url && (each.exportName ?? 'default') === exportName);

const quoted = (text: string): string =>
  `"${printable(text.slice(0, QUOTED_LENGTH_MAX))}${text.length > QUOTED_LENGTH_MAX ? '…' : ''}"`;
