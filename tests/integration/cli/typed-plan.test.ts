import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { requestOf } from '../../../cli/runs/run.ts';
import { root, skein } from '../../support/skein-command.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-typed-plan-'));
afterAll(() => rmSync(folder, { recursive: true }));
const file = (name: string, text: string): string => {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
};

it('a TypeScript plan loads like any other, and errors that its module throws are reported', async () => {
  const valid = file(
    'greet.ts',
    `import { plan } from 'skein/plan';
     import type { Handler } from 'skein/skill';
     console.log('on its way');
     type Hello = Handler<{ name: string }, { greeting: string }>;
     export default plan('greet', {
       input: { name: 'you' },
       steps: ({ input, step }) => step<Hello>('hello', 'hello', { name: input.name }).greeting,
     });`,
  );
  const steps = [{ id: 'hello', skill: 'hello', input: { name: '${input.name}' } }];
  expect(await requestOf(valid, [], undefined, folder)).toMatchObject({
    value: {
      target: { folder, plan: { plan: 'greet', steps, output: '${steps.hello.greeting}' } },
    },
  });
  const page = readFileSync(join(root, 'docs/reference/plans.md'), 'utf8');
  const [, shown = ''] = /^```ts\n(\/\/ order\.ts.*?)^```$/ms.exec(page) ?? [];
  expect(await requestOf(file('order.ts', shown), [], undefined, folder)).toMatchObject({
    value: {
      target: { plan: { steps: { length: 2 }, output: { price: '${steps.price.price}' } } },
    },
  });
  const written = await skein(['plan', valid], folder);
  expect(parse(written.stdout)).toMatchObject({ plan: 'greet', steps });
  const outer = file('outer.yaml', 'plan: outer\nsteps: [{ id: a, skill: ./greet.ts }]\n');
  expect((await skein(['run', outer], folder)).stderr).toMatch(
    /module \.\/greet\.ts.*skein plan \.\/greet\.ts > \.\/greet\.yaml/s,
  );
  const broken = file('broken.ts', "throw new Error('no plan today');");
  expect(await requestOf(broken, [], undefined, folder)).toMatchObject({
    error: { code: 'PLAN_INVALID', details: { file: broken, found: 'no plan today' } },
  });
  const none = file('none.mjs', 'export const other = 1;');
  expect(await requestOf(none, [], undefined, folder)).toMatchObject({
    error: { code: 'PLAN_INVALID' },
  });
});

it('prints a warning if a plan branches on a placeholder', async () => {
  const order = file(
    'unpaid.ts',
    `import { plan } from 'skein/plan';
     type Approval = (input: { name: string }) => { approved: boolean };
     export default plan('order', {
       steps: ({ step }) => {
         const approval = step<Approval>('approval', 'signal', { name: 'paid' });
         if (!approval.approved) throw new Error('unpaid');
         return step('ship', 'hello', { name: 'Ada' });
       },
     });`,
  );
  const { stdout, stderr } = await skein(['plan', order], folder);
  expect(stderr).toMatch(/warning: .*unpaid\.ts: Plan order branches on approval\.approved\./);
  expect(parse(stdout).steps).toHaveLength(2);
});
