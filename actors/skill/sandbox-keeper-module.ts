/** Where a thread finds the sandbox keeper. */
import { moduleBeside } from '../../host/index.ts';

export type { SandboxKeeperArgs, SandboxStatus, ThreadOrders } from './sandbox-keeper.ts';

/** The module of the keeper, which is loaded on the thread itself. */
export const SANDBOX_KEEPER = {
  url: moduleBeside(import.meta.url, 'sandbox-keeper'),
};
