/** Finds the deployed workflows that subscribe to failure events. */
import {
  DEFAULT_TENANT,
  FAILURE_EVENTS,
  type Failure,
  failure,
  isFailureEvent,
  resultOf,
  type SkillManifest,
  valueIn,
} from '../../contracts/index.ts';
import { refuseBeforeUpgrade, refuseMisspeltEvent } from '../../runs/index.ts';
import type { DeployedCode } from '../../skills/index.ts';
import { type DeployedLookup, workflowsIn } from './deployed-lookup.ts';

const eventsOf = (manifests: readonly SkillManifest[]): readonly string[] =>
  manifests.flatMap(({ workflow }) => workflow?.on ?? []).filter(isFailureEvent);

/** Returns the failure events to which the workflows of a version subscribe. */
export const failureEventsIn = ({ definitions }: DeployedCode): readonly string[] =>
  eventsOf(definitions.map(({ manifest }) => manifest));

/** Returns ARGUMENT_INVALID for a subscription that would miss its events. */
export function refuseSubscriptions(
  tenant: string,
  code: DeployedCode,
  format: number | undefined,
): Failure | undefined {
  const subscribed = code.definitions.flatMap(({ manifest }) => manifest.workflow?.on ?? []);
  const misspelt = subscribed.map((name) => refuseMisspeltEvent(name, 'on')).find(Boolean);
  const events = failureEventsIn(code);
  if (misspelt || events.length === 0) return misspelt;
  const forPlatform = Object.values(FAILURE_EVENTS).find(({ any }) => events.includes(any));
  if (!forPlatform || tenant === DEFAULT_TENANT) return refuseBeforeUpgrade('on', format);
  return failure('ARGUMENT_INVALID', {
    argument: 'on',
    found: `${forPlatform.any}, which only the tenant ${DEFAULT_TENANT} receives`,
    expected: forPlatform.own,
  });
}

/** Returns whether any stored version subscribes, because a rollback can make each of them serve. Rejects as the store does. */
export async function hasStoredSubscriber(
  lookup: DeployedLookup,
  tenant: string,
): Promise<boolean> {
  const catalog = await lookup.refresh(tenant);
  for (const { name, versions } of catalog.deployments)
    for (const { version } of versions) {
      const packages = await resultOf(() => lookup.load(tenant, catalog, { name, version }));
      if (!packages.ok && packages.error.code === 'DEPLOYMENT_NOT_FOUND') continue;
      if (eventsOf(workflowsIn(valueIn(packages))).length > 0) return true;
    }
  return false;
}
