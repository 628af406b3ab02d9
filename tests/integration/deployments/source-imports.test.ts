import { expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { parseSources } from '../../../skills/deployments/parse-sources.ts';
import { importedPackages } from '../../../skills/deployments/source-imports.ts';

async function refusalOf(text: string): Promise<string | undefined> {
  const imported = importedPackages(valueIn(await parseSources({ 'a.ts': text })), []);
  return imported.ok ? undefined : imported.error.message;
}

it.each([
  'export default (field) => field.require && field?.require && field["require"];',
  'export default (rules) => rules.require("name");',
  'export default ({ require }) => ({ require });',
  'export default (modules) => modules.filter((module) => module.require());',
  'export default (field) => { const { require: require2, __require } = field; return require2 ?? __require; };',
  'export class Rule { require = true; static require() {} #require = 1; }',
  'export function require(value) { return value; } require(1);',
  'import { require } from "./rules.ts"; require(1);',
  'import { require as need } from "./rules.ts"; export { need as require };',
  'export enum Level { require } export const level = Level.require;',
  'require: for (;;) break require;',
])('accepts a name that only looks like require: %s', async (text) => {
  expect(await refusalOf(text)).toBeUndefined();
});

it.each([
  'require("../secret");',
  'export default (name) => require("../" + name);',
  'export const load = require;',
  'export const all = { require };',
  'export default (field) => field[require("../secret")];',
  'require.resolve("../secret");',
  'declare const require: any; require("../secret");',
  'import secret = require("../secret"); export default secret;',
  '{ const require = 1; } require("../secret");',
  'export function other(require) {} require("../secret");',
  'export default (first = require("../secret")) => { var require; };',
  'export default class { [require("../secret")](require) {} }',
  'switch (require("../secret")) { case 1: let require; }',
  'module.require("../secret");',
  'module["require"]("../secret");',
  'module?.require("../secret");',
  'var module; module.require("../secret");',
  'export default () => (0, module).require("../secret");',
  'const own = module; own.require("../secret");',
  'const { require } = module; require("../secret");',
  'globalThis.require("../secret");',
  'process.mainModule.require("../secret");',
])('refuses the require of CommonJS: %s', async (text) => {
  expect(await refusalOf(text)).toMatch(/a\.ts:1:\d+: .*constant path/);
});
