/**
 * `skein approvals`: lists approval requests and votes on them. The command recomputes the action
 * hash from the tenant, skill content, call and arguments, so the approver signs exactly what is
 * shown.
 */

import { resolve } from 'node:path';
import { failure, printable, type Result } from '../../contracts/index.ts';
import type { ApprovalView, Vote } from '../../sandbox/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { addressed } from '../shared/hints.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  red,
  reportError,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';

export async function listApprovalsCommand(options: GlobalOptions): Promise<number> {
  const found = await askNode<readonly ApprovalView[]>(options.data, {
    path: '/v1/approvals',
    isReadOnly: true,
  });
  if (!found.ok) return reportError(found.error, options.json);
  if (options.json) printJson(found.value);
  else if (found.value.length === 0) printLine('No approval requests.');
  else for (const approval of found.value) printLine(await lineOf(approval));
  return 0;
}

export async function showApprovalCommand(id: string, options: GlobalOptions): Promise<number> {
  const found = await showOf(id, options);
  if (!found.ok) return reportError(found.error, options.json);
  if (options.json) printJson(found.value);
  else await showApproval(found.value);
  return 0;
}

export interface VoteOptions extends GlobalOptions {
  readonly key: string;
  readonly as: string;
  readonly reason?: string;
  readonly idempotencyKey?: string;
}

export async function voteCommand(
  verdict: Vote['verdict'],
  id: string,
  options: VoteOptions,
): Promise<number> {
  const { json, as: by, reason, idempotencyKey } = options;
  const { readSignerKey } = await import('../../skills/index.ts');
  const { actionHash, voteBytes } = await import('../../sandbox/index.ts');
  const key = await readSignerKey(resolve(options.key));
  if (!key.ok) return reportError(key.error, json);
  const found = await showOf(id, options);
  if (!found.ok) return reportError(found.error, json);
  const { call: name, args, request } = found.value;
  if (actionHash({ name, args }, request.principal) !== found.value.actionHash) {
    const why = 'the action that the node returned does not match its hash';
    return reportError(failure('APPROVAL_REFUSED', { approval: id, reason: why }).error, json);
  }
  if (!json) await showApproval(found.value);
  const ballot = { by, verdict, reason };
  const signature = Buffer.from(key.value.sign(voteBytes(found.value, ballot))).toString('base64');
  const vote: Vote = { approval: id, ...ballot, signature, idempotencyKey };
  const cast: Result<ApprovalView> = await askNode(options.data, {
    path: '/v1/approvals',
    body: vote,
  });
  if (!cast.ok) return reportError(cast.error, json);
  const { state, approvedBy, approversNeeded } = cast.value;
  if (json) printJson(cast.value);
  else if (verdict === 'deny') printLine(`${red('denied')} ${id}`);
  else
    printLine(
      `${green('approved')} ${id} as ${by}: ${approvedBy.length} of ${approversNeeded}, ${state}`,
    );
  return 0;
}

const showOf = (id: string, { data }: GlobalOptions): Promise<Result<ApprovalView>> =>
  askNode(data, { path: `/v1/approvals/${encodeURIComponent(id)}`, isReadOnly: true });

const at = (ms: number): string => new Date(ms).toISOString().slice(0, 19);

/** This is generous, because what distinguishes two payments may be at the end. */
const ARGUMENTS_SHOWN = 400;

/** A guard adds the address of the actor whose turn it holds as the last argument. Returns it as `KIND/KEY`. */
async function actorOf({ call, args, askedBy }: ApprovalView): Promise<string | undefined> {
  if (call !== 'guard.check' || askedBy !== undefined) return undefined;
  const { namesOfStored } = await import('../../actors/index.ts');
  const { parseVirtualAddress } = await import('../../cluster/index.ts');
  const address = parseVirtualAddress(Object(args.at(-1)).actor);
  if (!address.ok) return undefined;
  const { skill, key } = namesOfStored(address.value.kind, address.value.key);
  return printable(`${skill}/${key}`);
}

async function lineOf(view: ApprovalView): Promise<string> {
  const { approval, state, risk, call, args, request, approvedBy, approversNeeded, askedBy } = view;
  const actor = await actorOf(view);
  const { principal, resource } = request;
  const who = `${principal.name}@${principal.version} of tenant ${principal.tenant}`;
  const votes = `${approvedBy.length} of ${approversNeeded}`;
  const given = JSON.stringify(actor ? args.slice(0, -1) : args).slice(0, ARGUMENTS_SHOWN);
  const what = printable(`${call} on ${resource.type} ${resource.id}, by ${who}`);
  const outsideRun = actor ? `actor ${actor}` : `trace ${view.correlationId}`;
  const asker = askedBy === undefined ? outsideRun : runOf(askedBy);
  const head = `${bold(approval)}  ${state}, ${risk} risk, ${votes} votes, for ${asker}`;
  return [head, inPieces(what), inPieces(printable(given))].join('\n  ');
}

const runOf = (askedBy: string): string => printable(askedBy.split('/')[0] ?? '');

/** Breaks at a fixed width, because JSON has few spaces. */
const inPieces = (text: string): string => text.match(/.{1,78}/gu)?.join('\n  ') ?? text;

async function showApproval(view: ApprovalView): Promise<void> {
  const { request, args, call, approvedBy, approversNeeded, deniedBy, reason } = view;
  const { name, version, tenant, contentHash } = request.principal;
  const actor = await actorOf(view);
  const rows: readonly (readonly [string, string])[] = [
    ['state', `${view.state}, ${view.risk} risk`],
    ['skill', `${name}@${version} of tenant ${tenant}, content ${contentHash.slice(0, 16)}`],
    ...(actor ? [['actor', actor] as const] : []),
    ['action', `${call} on ${request.resource.type} ${request.resource.id}`],
    ['arguments', JSON.stringify(args)],
    ['hash', view.actionHash],
    [
      'requested',
      `${at(view.requestedAtMs)}; see ${addressed(view.askedBy === undefined ? `skein trace ${view.correlationId}` : `skein runs ${runOf(view.askedBy)}`)}`,
    ],
    ['expires', at(view.expiresAtMs)],
    ['approved by', `${approvedBy.join(', ') || 'no one'} (${approversNeeded} required)`],
    ...(deniedBy === null ? [] : [['denied by', `${deniedBy}: ${reason ?? ''}`] as const]),
    ...(view.usedBy === null ? [] : [['used by', view.usedBy] as const]),
  ];
  printLine(bold(view.approval));
  printTable(
    rows.map(([label, value]) => [dim(label), printable(value)]),
    { indent: 2 },
  );
}
