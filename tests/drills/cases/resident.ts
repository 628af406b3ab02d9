/** Runs a skill case as a turn of a resident actor, in a context that an earlier turn has used. */
import type { Json, Result } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';

export type CaseOutcome = Result<Json> & { readonly elapsedMs: number };

/** The manifest fields of a case's actor. */
export const RESIDENT_ACTOR = {
  input: false,
  output: false,
  actor: { resident: true, messages: { warm: { input: true }, attack: { input: true } } },
};

/** The entry module, which wraps the default export of `case.js`. */
export const RESIDENT_ENTRY = `import handler from './case.js';
let turns = 0;
export const actor = {
  receive: { warm: () => ++turns, attack: (_state, input, ctx) => handler(input, ctx) },
};
`;

const WARM_TURNS_MAX = 20;

/** @throws If the actor's turns succeed but never share a context. */
export async function runResident(
  node: SkeinNode,
  { folder, tenant, input }: { folder: string; tenant: string; input: Json },
): Promise<CaseOutcome> {
  const built = await node.describe(folder);
  const registered = built.ok ? await node.register(built.value) : built;
  if (!registered.ok) return { ...registered, elapsedMs: 0 };
  const skill = registered.value.manifest.name;
  const ask = async (type: string): Promise<CaseOutcome> => {
    const startMs = performance.now();
    const message = { skill, tenant, key: 'key', type, payload: input, timeoutMs: 60_000 };
    const result = await node.actors.ask(message);
    return { ...result, elapsedMs: performance.now() - startMs };
  };
  // With one thread, the pool sends sequential turns to one host, so the attack follows these.
  for (let turn = 0; turn < WARM_TURNS_MAX; turn++) {
    const warmed = await ask('warm');
    // A case may attack while its module loads.
    if (!warmed.ok) return warmed;
    if (Number(warmed.value) > 1) return ask('attack');
  }
  throw new Error(`the turns of ${skill} did not share a context`);
}
