/** Finds the options of `connect` that an embedded node cannot apply. Programs pass them in both modes, so they are no error. */
import type { EmbeddedOptions } from './options.ts';

/** A module that is evaluated again creates new functions and instances, so only plain data is compared. */
const textOf = (value: unknown): string | undefined =>
  JSON.stringify(value, (_key, part: unknown) => {
    if (typeof part === 'bigint') return String(part);
    if (typeof part !== 'object' || part === null || Array.isArray(part)) return part;
    const isPlain =
      Object.prototype.toString.call(part) === '[object Object]' &&
      part.constructor?.name === 'Object';
    return isPlain ? part : typeof part;
  });

/** Returns a warning for each such option. `startedWith` has the options with which the node was or will be started. */
export function ignoredOptions(
  { node = {}, dataDir }: EmbeddedOptions,
  startedWith: EmbeddedOptions['node'] = {},
): readonly string[] {
  const warnings: string[] = [];
  for (const [name, value] of Object.entries(node)) {
    if (value === undefined) continue;
    if (name === 'tools' || name === 'dataDir')
      warnings.push(`the option node.${name} has no effect: pass ${name} to connect itself`);
    else if (textOf(value) !== textOf(Reflect.get(startedWith, name)))
      warnings.push(
        `the option node.${name} has no effect, because an earlier connection has started the node of ${dataDir}: close that connection, or restart the process`,
      );
  }
  return warnings;
}
