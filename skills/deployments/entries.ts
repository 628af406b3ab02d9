/** The generated entry modules of a deployment's bundles. */
import type { BuildSettings } from '../../contracts/index.ts';
import { VERSION } from '../../host/index.ts';
import type { GeneratedModules } from '../bundler/bundle.ts';
import { actorModule } from '../packages/actor-file.ts';
import { MANIFEST_FIELDS } from '../packages/actor-manifest.ts';
import { KIND_PLACEHOLDER } from './bundles.ts';
import type { DefinitionFile } from './definition-files.ts';

const specifierOf = (file: string): string => JSON.stringify(`./${file}`);

/** This throws inside the second definition, so that the error has its file and line. */
const UNIQUE_KINDS = `
export const definedActors = new Map();
export function defineDurableActor(given) {
  const definition = defineAnyActor(given);
  if (definedActors.has(definition.kind)) throw new TypeError('two actors are named ' + definition.kind);
  definedActors.set(definition.kind, definition);
  return definition;
}`;

/** Returns the modules of the bundle that reports the definitions. Its other exports make the version depend on the runtime. */
export async function reporterModules(
  files: readonly string[],
  { reuseContext }: BuildSettings,
): Promise<GeneratedModules> {
  const entry = `
import { describeWorkflow } from 'skein/workflow';
import { definedActors } from 'skein/actor';
${files.map((file, at) => `import * as file${at} from ${specifierOf(file)};`).join('\n')}
export { createInstance } from 'skein/workflow';
export const release = ${JSON.stringify(VERSION)};
const files = [${files.map((file, at) => `[${JSON.stringify(file)}, file${at}]`).join(', ')}];
const exporting = (isMatch) => files.filter(([, all]) => Object.values(all).some(isMatch)).map(([file]) => file);
const isCollection = (value) => Array.isArray(value) || (Boolean(value) && Object.getPrototypeOf(value) === Object.prototype);
const fieldOf = (value, key) => isCollection(value) ? Object.getOwnPropertyDescriptor(value, key)?.value : undefined;
const collectedNames = () => new Set(files
  .flatMap(([, all]) => Object.values(all).filter(isCollection))
  .flatMap((collection) => Object.keys(collection).map((key) => fieldOf(collection, key)))
  .filter((member) => typeof fieldOf(member, 'run') === 'function')
  .map((member) => fieldOf(member, 'name')));
export default () => {
  const { all, options } = describeWorkflow({});
  const collected = collectedNames();
  const workflows = all.map((data, at) => ({
    data,
    options: options[at][1],
    isCollected: collected.has(data.name),
    files: exporting((each) => typeof each?.run === 'function' && each.name === data.name),
  }));
  const actors = [...definedActors.values()].map((actor) => ({
    data: {
      ...Object.fromEntries(${JSON.stringify(MANIFEST_FIELDS)}.map((name) => [name, actor[name]])),
      methods: Object.fromEntries(Object.keys(actor.methods).map((name) => [name, true])),
    },
    files: exporting((each) => each === actor),
  }));
  return { workflows, actors${reuseContext ? ', reuseContext: true' : ''} };
};`;
  const original = (await actorModule()).replaceAll(
    /(?<![`'"])\bdefineDurableActor\b/g,
    'defineAnyActor',
  );
  return { entry, actorModule: original + UNIQUE_KINDS };
}

/** Returns the entry module of a file's bundle. A run finds its workflow by name. */
export function entryOf({ file, kind }: DefinitionFile): string {
  if (kind === 'actor')
    return `
import * as all from ${specifierOf(file)};
export const actor = Object.values(all).find((each) => each?.methods && each.kind === '${KIND_PLACEHOLDER}');`;
  return `
import 'skein/workflow';
export * as definitions from ${specifierOf(file)};
export { performHostCall as default, createInstance as workflow } from 'skein/workflow';`;
}
