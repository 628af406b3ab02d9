/** `skein actors failing`, and the commands that repair a stuck actor. */
import {
  type ActorInspection,
  type ActorRepair,
  counted,
  DEFAULT_TENANT,
  type FailingWorkList,
  printable,
  type RepairResult,
} from '../../contracts/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { confinedTenant, defaultTenant } from '../shared/default-tenant.ts';
import { readInput } from '../shared/input.ts';
import { bold, printJson, printLine, printNote, red, reportError, wrap } from '../shared/output.ts';
import { userName } from '../shared/user-name.ts';
import { queryActors, type ShowOptions } from './inspect-actors.ts';

export interface WorkOptions extends ShowOptions {
  readonly reminder?: string;
  readonly message?: string;
}

interface Target {
  readonly kind: string;
  readonly key: string;
}

export async function failingCommand(
  { kind, key }: { readonly kind: string | undefined; readonly key: string | undefined },
  options: ShowOptions,
): Promise<number> {
  const found = await queryActors<FailingWorkList>('failing', options, { kind, key });
  if (!found.ok) return reportError(found.error, options.json);
  if (options.json) {
    printJson(found.value);
    return 0;
  }
  const { failing, isTruncated } = found.value;
  if (failing.length === 0)
    printLine(
      key === undefined
        ? `No reminder or durable message of the tenant ${options.tenant ?? (await defaultTenant())} has failed five times in a row.`
        : 'No reminder or durable message of this actor is failing.',
    );
  for (const work of failing) {
    const next = work.isPaused ? 'paused' : `retry ${new Date(work.retryAtMs).toISOString()}`;
    const actor = bold(printable(`${work.kind} ${work.key}`));
    const to = work.to ? `, undelivered to ${work.to.kind} ${work.to.key}` : '';
    printLine(
      `${actor}  ${printable(work.method + to)}  ${counted(work.failures, 'failure')}, ${next}`,
    );
    printLine(`  --${work.trigger} ${work.id}`);
    printLine(red(wrap(printable(work.reason), 2)));
  }
  if (isTruncated) printNote('More may be failing. Name a type and a key to see all of one actor.');
  const { tenant } = options;
  if (failing.length > 0)
    printNote(
      `Repair them with \`skein actors retry\`, \`discard\`, \`pause\` or \`set-state\`${tenant ? `, each with --tenant ${tenant}` : ''}.`,
    );
  if (tenant === undefined && (await confinedTenant()) === undefined)
    printNote(
      `This covers only the tenant ${DEFAULT_TENANT}. \`skein alerts\` names the other tenants whose work keeps failing, and --tenant NAME lists it.`,
    );
  return 0;
}

export async function repairCommand(
  target: Target,
  repair: ActorRepair,
  options: ShowOptions,
): Promise<number> {
  const { data, json, tenant = await defaultTenant() } = options;
  if (repair.action === 'pause' || repair.action === 'replaceState')
    await warnIfUnused(target, options);
  const done = await askNode<RepairResult>(data, {
    path: '/v1/actor-repairs',
    body: { tenant, isOperator: true, ...target, repair, by: userName() },
    isClusterWide: true,
  });
  if (!done.ok) return reportError(done.error, json);
  if (json) printJson(done.value);
  else printLine(summaryOf(printable(`${target.kind} ${target.key}`), repair, done.value));
  return 0;
}

/** Every key names an actor, so a mistyped one is no error. */
async function warnIfUnused(target: Target, options: ShowOptions): Promise<void> {
  const found = await queryActors<ActorInspection>('inspect', options, target);
  if (!found.ok || found.value.state !== undefined || found.value.reminders.length > 0) return;
  printNote(
    `warning: ${printable(`${target.kind} ${target.key}`)} has no stored state. Check the key.`,
  );
}

export async function setStateCommand(
  target: Target,
  text: string,
  options: ShowOptions,
): Promise<number> {
  const state = await readInput(text, 'state');
  if (!state.ok) return reportError(state.error, options.json);
  return repairCommand(target, { action: 'replaceState', state: state.value ?? null }, options);
}

function summaryOf(actor: string, { action }: ActorRepair, { changed }: RepairResult): string {
  const work = changed === 1 ? '1 reminder or message' : `${changed} reminders and messages`;
  switch (action) {
    case 'pause':
      return changed ? `Paused ${actor}.` : `${actor} is already paused.`;
    case 'resume':
      return changed ? `Resumed ${actor}.` : `${actor} is not paused.`;
    case 'retry':
      return changed ? `Retrying ${work} of ${actor} now.` : `Nothing of ${actor} is failing.`;
    case 'discard':
      return `Discarded ${work} of ${actor}.`;
    case 'replaceState':
      return `Replaced the state of ${actor}.`;
  }
}
