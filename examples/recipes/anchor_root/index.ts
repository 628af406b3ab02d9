import type { Handler } from './skill-types.d.ts';

/**
 * Sends a transaction from the signer's first account to itself, with the root as its data, and
 * returns the transaction hash.
 */
export default (async ({ root }, ctx) => {
  const call = async (method: string, ...params: readonly object[]) => {
    const { body } = await ctx.http.request({
      url: 'http://127.0.0.1:8545/',
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }),
    });
    const { result, error } = JSON.parse(body);
    if (error) throw new Error(`${method}: ${error.message}`);
    return result;
  };
  const [from] = await call('eth_accounts');
  return call('eth_sendTransaction', { from, to: from, data: `0x${root}` });
}) satisfies Handler;
