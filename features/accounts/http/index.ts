/**
 * The HTTP route of the accounts feature. A request names no account, so a tenant cannot probe the
 * balances of others.
 */

import Type from 'typebox';
import { type HttpExtension, type Operation, operation } from '../../../api/http/index.ts';
import { closed, success } from '../../../contracts/index.ts';
import type { GroupStatus } from '../../../ops/index.ts';
import type { AccountStatement } from '../ledger/ledger.ts';

const units = Type.String({ description: 'Whole units, as a decimal string.', examples: ['1000'] });

const ACCOUNT: Operation = operation('getAccount', {
  method: 'GET',
  path: '/v1/account',
  role: 'reader',
  status: 200,
  isCostly: true,
  summary: "Returns the balance with which the caller's tenant pays for delegated calls.",
  answer: Type.Object({ balance: units }, closed),
  handle: async ({ node, caller: { tenant } }) => {
    const status = await node.get<Partial<GroupStatus>>('/v1/status');
    if (!status.ok) return status;
    let balance = 0n;
    for (const { name } of status.value.nodes ?? [{ name: 'self' }]) {
      const own = { account: `tenant:${tenant}`, as: tenant };
      const found = await node.post<AccountStatement>(`/v1/nodes/${name}/statement`, own);
      if (found.ok) balance += BigInt(found.value.balance);
      else if (found.error.code !== 'ACCOUNT_NOT_FOUND') return found;
    }
    return success({ balance: `${balance}` });
  },
});

export const http: HttpExtension = { operations: [ACCOUNT] };
