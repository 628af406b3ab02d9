/** Accounts: admission, spot checks and payment for calls that nodes execute for each other. */
import type { FeatureModule } from '../../runtime/index.ts';
import { delegationGuard } from './delegation-guard.ts';
import { NodeAccounts } from './node-accounts.ts';
import { SpotChecks } from './spot-checks.ts';

/** The type of `node.accounts`. */
export type PublicAccounts = Omit<NodeAccounts, 'jobs' | 'open' | 'sweep' | 'close'>;

export const feature: FeatureModule = {
  attach: (context) => {
    const { pool, membership } = context;
    const accounts = new NodeAccounts(context);
    const spotChecks = new SpotChecks(accounts.jobs, pool, () => membership?.members() ?? []);
    return {
      hooks: { accounts, delegationGuard: delegationGuard(spotChecks) },
      start: () => accounts.open(),
      ready: () => void accounts.sweep(),
      stop: () => accounts.close(),
    };
  },
};
