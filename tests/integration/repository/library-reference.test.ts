/** The library reference is current and complete, and the examples in its doc comments compile. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { API } from 'typescript/sync';
import { expect, it, onTestFinished } from 'vitest';
import {
  ENTRY_POINTS,
  libraryPages,
  RELATED_TYPES,
  readLibrary,
} from '../../../dev/reference/library.ts';
import { root } from '../../../dev/run.ts';
import { FULL } from '../../support/tiers.ts';

const library = readLibrary();
const declarations = [...library.values()].flat();

it.each(Object.entries(libraryPages(library)))(
  '%s is current (`npm run docs` updates it)',
  (page, text) => {
    expect(readFileSync(join(root, page), 'utf8')).toBe(text);
  },
);

it('covers every entry point of the package, and every type that is listed as related', () => {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const specifiers = Object.keys(exports)
    .filter((subpath) => !subpath.endsWith('.json'))
    .map((subpath) => `skein${subpath.slice(1)}`);
  expect([...library.keys()]).toEqual(specifiers);
  const names = new Set(declarations.map(({ name }) => name));
  expect([...RELATED_TYPES.difference(names)]).toEqual([]);
});

it('has a doc comment for every declaration, and for every method of an export', () => {
  const undocumented = declarations.flatMap(({ name, doc, members, isExported }) => [
    ...(doc.text === '' ? [name] : []),
    ...members
      .filter((member) => isExported && member.isMethod && member.doc.text === '')
      .filter((member) => member.name !== `new ${name}`)
      .map((member) => `${name}.${member.name}`),
  ]);
  expect(undocumented).toEqual([]);
});

/** The one-file actor that the examples of clients call. */
const ROOM = `
    import * as durable from 'skein/actor';
    const room = durable.defineDurableActor({
      kind: 'room',
      events: { said: durable.typed<{ text: string }>() },
      methods: { say: (_own, _message: { text: string }) => 1 },
    });`;

/** The variables that an entry point's examples may use without declaring them. */
const CONTEXT: Readonly<Record<string, string>> = {
  skein: `
    declare const node: SkeinNode, system: ActorSystem, ctx: ActorContext, request: ExecuteRequest;
    declare const runId: string, id: string, url: string, manifests: Parameters<typeof planFor>[1];
    declare const state: { total: number };
    import { generateText, type LanguageModel } from 'ai';
    declare const model: LanguageModel, prompt: string, search: (input: { q: string }) => string[];
    const counter = defineActor({
      kind: 'counter',
      initial: (args: { start: number }) => ({ count: args.start }),
      receive: { add: (own, amount: number) => (own.count += amount) },
    });
    const worker = defineActor({
      kind: 'worker',
      initial: () => ({}),
      receive: { price: (_own, _item: string) => 1, record: (_own, _entry: { order: string }) => {} },
    });
    declare const store: RefOf<typeof worker>, audit: RefOf<typeof worker>;
    const cart = defineVirtualActor({
      kind: 'cart',
      initial: () => ({ items: [] as string[] }),
      receive: { add: (own, item: string) => own.items.push(item) },
    });${ROOM}`,
  'skein/actor': `${ROOM}
    declare const node: import('skein').SkeinNode;
    declare const skein: import('skein/client').SkeinClient;
    declare const ctx: TypedActorContext<{}, { cursor: StandardSchema<{ x: number; y: number }> }>;
    const account = durable.defineDurableActor({
      kind: 'account',
      methods: { deposit: (_own, _deposit: { amount: number }) => {} },
    });`,
  'skein/app': 'declare const app: App;',
  'skein/client': `${ROOM}
    declare const skein: SkeinClient, run: RunView, key: string, keyFile: string;`,
  'skein/plan': `
    type Price = (input: { item: string }) => { price: number };
    type Order = (input: { amount: number }) => { id: string };
    type Builder = Parameters<PlanTerms<{ items: string[] }>['steps']>[0];
    declare const step: Builder['step'], each: Builder['each'], input: Builder['input'];
    const quote = step<Price>('quote', './price', { item: 'tea' });`,
  'skein/workflow': `
    declare const node: import('skein').SkeinNode, ctx: TypedContext, runId: string;
    declare const outcome: { value: unknown }, order: object, seat: string;
    import * as durable from 'skein/actor';
    const account = durable.defineDurableActor({
      kind: 'account',
      methods: { deposit: (_own, _deposit: { amount: number }) => {} },
    });`,
  'skein/skill': 'declare const ctx: SkillContext & TurnContext;',
  'skein/testing': `${ROOM}
    import assert from 'node:assert/strict';
    import { defineActor, type RefOf } from 'skein';
    import type { Handler, SkillActor } from 'skein/skill';
    const session = defineActor({
      kind: 'session',
      initial: () => ({}),
      receive: { touch: () => {}, get: (_own, key: string) => key },
    });
    declare const app: ScenarioApp, shop: Scenario;
    declare const kit: TestSystem, ref: RefOf<typeof session>;
    declare const weather: Handler<{ city: string }, { celsius: number }>, skill: typeof weather;
    declare const grants: SkillTest['grants'], fakes: SkillTest['fakes'];
    declare const actor: SkillActor<{ count: number }>, manifest: ActorTestOptions['manifest'];`,
};

/** Returns a module in which the example has its own scope, inside the context and the entry point's exports. */
function moduleOf(specifier: string, example: string): string {
  const names = (library.get(specifier) ?? [])
    .filter(({ isExported }) => isExported)
    .map(({ name }) => name);
  const statements = example
    .replace(/^export default /m, 'const exported = ')
    .replaceAll(/^export /gm, '');
  return `import { ${names.join(', ')} } from '${specifier}';\n${CONTEXT[specifier]}\n{\n${statements}\n}\n`;
}

it('has only examples that compile', FULL, () => {
  const examples = [...library].flatMap(([specifier, all]) =>
    all.flatMap((declaration) =>
      [declaration, ...declaration.members].flatMap(({ name, doc }) =>
        doc.examples.map((example) => ({
          name: `${specifier} ${declaration.name} ${name}`,
          source: moduleOf(specifier, example),
        })),
      ),
    ),
  );
  expect(examples.length).toBeGreaterThan(50);
  const planted = { name: 'planted', source: moduleOf('skein', 'await node.runs.cancel(7);') };
  const errors = compile([...examples, planted]);
  expect(errors).toEqual([expect.stringMatching(/^planted: /)]);
});

function compile(modules: readonly { name: string; source: string }[]): readonly string[] {
  const folder = mkdtempSync(join(tmpdir(), 'skein-examples-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const fileOf = (index: number): string => join(folder, `${index}.mts`);
  for (const [index, { source }] of modules.entries()) writeFileSync(fileOf(index), source);
  const paths = Object.entries(ENTRY_POINTS).map(([specifier, { file }]) => [
    specifier,
    [join(root, file)],
  ]);
  const config = {
    extends: join(root, 'tsconfig.json'),
    compilerOptions: {
      paths: { ...Object.fromEntries(paths), ai: [join(root, 'node_modules/ai/dist/index.d.ts')] },
      typeRoots: [join(root, 'node_modules/@types')],
      verbatimModuleSyntax: false,
    },
    include: ['*.mts'],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const api = new API({ cwd: folder });
  try {
    const [project] = api
      .createSnapshot({ openProjects: [join(folder, 'tsconfig.json')] })
      .getProjects();
    if (!project) throw new Error('The compiler did not open the project.');
    const { program } = project;
    return modules.flatMap(({ name }, index) =>
      [
        ...program.getSyntacticDiagnostics(fileOf(index)),
        ...program.getSemanticDiagnostics(fileOf(index)),
      ].map(({ text }) => `${name}: ${text}`),
    );
  } finally {
    api.close();
  }
}
