/** Keeps an upload from reaching the tools that its API key could not call otherwise. */
import { type Failure, failure } from '../../contracts/index.ts';
import type { RunArgs } from '../engine/run/run-args.ts';
import { codeOf } from './definition.ts';

/** What decides which tools some code may call. */
export type ToolCaller = Pick<
  RunArgs,
  'plan' | 'skills' | 'runId' | 'tenant' | 'terms' | 'workflows' | 'offersOf'
>;

const deny = (tool: string, remedy: string): Failure =>
  failure('CAPABILITY_DENIED', {
    capability: `tool ${tool}`,
    reason: `the tool is not public, so only a workflow that was deployed with ${remedy} may call it. After that, retry the run with --new-code`,
  });

/** Fails with CAPABILITY_DENIED if deployed code may not call an embedded tool. */
export function refuseEmbeddedTool(args: ToolCaller, name: string): Failure | undefined {
  const { access = 'all' } = codeOf(args).deployment ?? {};
  const tool = args.workflows.tools.find(name, args.runId);
  const isLeftToPolicy = access === 'connected' && args.terms.grants === 'to-policy';
  if (!tool || tool.isPublic || access === 'all' || isLeftToPolicy) return undefined;
  return deny(name, 'an admin key, or with a key that serves tools and a permit in policy.cedar,');
}

/** Returns the failure of code that may call only the public tools of replicas. */
export const refuseConnectedTool = (name: string): Failure =>
  deny(name, 'a key that serves tools (`skein keys create NAME --tools …`)');

/** Fails with CAPABILITY_DENIED if a tenant's own code calls a tool or skill that the tenant is not offered. */
export function refuseUnoffered(args: ToolCaller, name: string): Failure | undefined {
  const { deployment, manifest } = codeOf(args);
  const isOfTenant = deployment?.access === 'public' || manifest.workflow?.sealed;
  const offered = isOfTenant ? args.offersOf?.(args.tenant)?.tools : undefined;
  if (!offered || offered.includes(name)) return undefined;
  const reason = `the tenant is offered ${offered.length === 0 ? 'no tools' : `only ${offered.join(', ')}`}`;
  return failure('CAPABILITY_DENIED', { capability: `tool ${name}`, reason });
}
