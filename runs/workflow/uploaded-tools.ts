/** Keeps an upload from reaching the tools that its API key could not call otherwise. */
import { type Failure, failure } from '../../contracts/index.ts';
import type { RunArgs } from '../engine/run-args.ts';
import type { WantedTool } from '../tools/replica-slots.ts';
import { codeOf } from './definition.ts';

/** Fails with CAPABILITY_DENIED if deployed code may not call a tool that exists. */
export function refuseToolOfUpload(args: RunArgs, wanted: WantedTool): Failure | undefined {
  const { access = 'all' } = codeOf(args).deployment ?? {};
  if (access === 'all') return undefined;
  const { tools, connected } = args.workflows;
  const deny = (remedy: string): Failure =>
    failure('CAPABILITY_DENIED', {
      capability: `tool ${wanted.tool}`,
      reason: `the tool is not public, so the workflow must be deployed with ${remedy}`,
    });
  const embedded = tools.find(wanted.tool, args.runId);
  if (embedded) {
    const isLeftToPolicy = access === 'connected' && args.terms.grants === 'to-policy';
    if (embedded.isPublic || isLeftToPolicy) return undefined;
    return deny('an admin key, or with a key that serves tools and a permit in policy.cedar');
  }
  const isServed = (isPublic: boolean) =>
    connected?.slots.candidates({ ...wanted, isPublic }).length;
  if (access === 'connected' || isServed(true) || !isServed(false)) return undefined;
  return deny('a key that serves tools (`skein keys create NAME --tools …`)');
}
