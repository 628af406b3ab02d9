/**
 * Reads the guide's steps. It differs from a tutorial (see `tests/support/tutorial.ts`) in its
 * prompts, which name the machines: `admin$` or `skein-{1,2,3}$`.
 */
export type Step =
  | { readonly kind: 'section'; readonly title: string }
  | { readonly kind: 'file'; readonly path: string; readonly text: string }
  | {
      readonly kind: 'command';
      readonly machines: readonly string[];
      readonly command: string;
      readonly expected: string;
    };

const PART = /^## \d+\. (.*?)$|^```(\w+)\n(.*?)^```$/gms;
const COMMAND = /^(\S+)\$ (.*)\n((?:(?!\S+\$ ).*\n)*)/gm;

export function stepsOf(page: string): readonly Step[] {
  return Array.from(page.matchAll(PART)).flatMap(([, title, language, text = '']): Step[] => {
    if (title !== undefined) return [{ kind: 'section', title }];
    if (language === 'console')
      return Array.from(text.matchAll(COMMAND), ([, prompt = '', command = '', expected = '']) => ({
        kind: 'command',
        machines: machinesOf(prompt),
        command,
        expected,
      }));
    const [, path] = /^(?:\/\/|#) (\S+)\n/.exec(text) ?? [];
    return path === undefined ? [] : [{ kind: 'file', path, text }];
  });
}

function machinesOf(prompt: string): readonly string[] {
  const [, prefix, numbers] = /^(.*)\{(.*)\}$/.exec(prompt) ?? [];
  return numbers?.split(',').map((number) => `${prefix}${number}`) ?? [prompt];
}
