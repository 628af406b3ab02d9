/** A control client that keeps working while the supervisor of its node group is unavailable. */
import type { FeatureEntry } from '../../runtime/index.ts';
import { ControlClient, type SupervisorFallback } from './client.ts';

/** The options of `clientWithFallback`. */
export interface FallbackOptions {
  readonly onStandIn?: SupervisorFallback['onStandIn'] | undefined;
  /** The client needs the features to answer their queries about a stopped node. */
  readonly features?: readonly FeatureEntry[];
}

/** Returns a client that asks a group's nodes directly if their supervisor does not answer. */
export function clientWithFallback(
  dataDir: string,
  { onStandIn = () => undefined, features }: FallbackOptions = {},
): ControlClient {
  return new ControlClient(dataDir, {
    onStandIn,
    answer: async (method, path, body) => {
      // Combining the nodes' answers needs all routes, which a command otherwise does not load.
      const { answerWithoutSupervisor } = await import('./unsupervised-group.ts');
      return answerWithoutSupervisor(dataDir, method, path, body, features);
    },
  });
}
