/** Decides what the console leaves out for a customer, who neither operates the cluster nor needs to know its parts. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { SkeinClient } from 'skein/client';
import { useQuery } from './session.ts';

type Caller = Awaited<ReturnType<SkeinClient['caller']>>;

/** A customer has a reader's or a runner's key of another tenant than the platform's own. */
const isCustomer = (caller: Caller | undefined): boolean =>
  caller !== undefined && ['reader', 'runner'].includes(caller.role) && caller.tenant !== 'default';

/** What a customer's tenant has. */
export interface Customer {
  readonly hasExperiments: boolean;
}

/** Undefined for any other key. */
export const CustomerContext = createContext<Customer | undefined>(undefined);

export const useIsCustomer = (): boolean => useContext(CustomerContext) !== undefined;

export function useCustomer(client: SkeinClient, caller: Caller | undefined): Customer | undefined {
  const isForCustomer = isCustomer(caller);
  // Counting runs is costly, so it is not repeated.
  const { value: hasExperiments = false } = useQuery(
    async () => {
      if (!isForCustomer) return false;
      // In this order, a run that starts between the two counts is not taken for an experiment.
      const all = await client.statistics({});
      const own = await client.statistics({ withoutExperiments: true });
      return all.total.runs > own.total.runs;
    },
    0,
    [isForCustomer],
  );
  return isForCustomer ? { hasExperiments } : undefined;
}

/** Rewords a cause of the critical path. */
export const inCustomerWords = (cause: string): string =>
  cause
    .replace(/^Skein overhead, outside the steps/, 'processing between steps')
    .replace(/^Skein overhead/, 'processing')
    .replace(/^running in the sandbox/, 'running code');
