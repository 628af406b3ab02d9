import { expect, it } from 'vitest';
import { runTurn } from '../../../actors/durable/execute-turn.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { success, type TenantId } from '../../../contracts/index.ts';
import { counterModule } from '../../support/counter-module.ts';

it.each([
  [{ log: true }, ['invoked']],
  [{ kv: true }, ['waited', 'invoked']],
])(
  'a turn with the capabilities %j waits for the previous commit only if it has side effects',
  async (capabilities, expected) => {
    const steps: string[] = [];
    const skill = counterModule();
    const output = { state: {}, reply: null, reminders: [], passivate: false, erase: false };
    const ask = async () => {
      steps.push('invoked');
      return { kind: 'answered', value: { result: success(output) } };
    };
    const turn = {
      skill: 'counter',
      tenant: 't' as TenantId,
      key: 'k',
      address: 'skein://counter/k',
      cause: { kind: 'message', type: 'forget', payload: null },
      task: 'task',
      trace: undefined,
      committed: async () => {
        await new Promise(setImmediate);
        steps.push('waited');
      },
    } as const;
    await runTurn(
      turn,
      { data: null, version: null },
      {
        system: { clock: simulatedTime().clock, ask } as never,
        pool: undefined as never,
        find: () => success({ ...skill, manifest: { ...skill.manifest, capabilities } }),
        terms: () => ({ grants: { kv: true, log: true }, ceilings: [] }),
      },
    );
    expect(steps).toEqual(expected);
  },
);
