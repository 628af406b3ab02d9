/** Warns of flags that a command finds to be superfluous only once it has looked at the node or its directory. */
import { type GlobalOptions, printNote } from './output.ts';

/** `flags` maps the names of options to their flags. Only typed ones count, because variables are shared by many commands. */
export function warnIfTyped(
  { typed = [] }: Pick<GlobalOptions, 'typed'>,
  flags: Readonly<Record<string, string>>,
  situation: string,
): void {
  for (const [name, flag] of Object.entries(flags))
    if (typed.includes(name)) printNote(`warning: ${flag} has no effect ${situation}`);
}
