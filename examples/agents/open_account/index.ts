import type { ContextOf } from 'skein/skill';

interface Input {
  readonly company: string;
  readonly seats: number;
}
interface Account {
  readonly account: string;
  readonly seats: number;
}

export default async function openAccount(
  { company, seats }: Input,
  ctx: ContextOf<'kv'>,
): Promise<Account> {
  const { value, revision } = await ctx.kv.entry('accounts');
  const accounts = (value ?? {}) as Record<string, Account>;
  const known = accounts[company];
  if (known) return known;
  const account = `A-${1001 + Object.keys(accounts).length}`;
  // If another run wrote first, this call fails with KEY_CHANGED and the step is retried.
  await ctx.kv.set('accounts', { ...accounts, [company]: { account, seats } }, { revision });
  return { account, seats };
}
