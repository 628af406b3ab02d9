/** The few elements of the evidence page. Text is escaped unless one of these functions has made it. */
import { escaped } from '../bench/harness/svg.ts';

export interface Html {
  readonly html: string;
}
export type Content = string | number | Html | readonly Content[];

export function render(content: Content): string {
  if (typeof content !== 'object') return escaped(String(content));
  return 'html' in content ? content.html : content.map(render).join('');
}

/** `tag` may have attributes, as in `span class="failed"`. */
export const element = (tag: string, ...content: readonly Content[]): Html => ({
  html: `<${tag}>${render(content)}</${tag.split(' ')[0]}>`,
});

export const code = (text: string): Html => element('code', text);

const row = (tag: string, cells: readonly Content[]): Html =>
  element('tr', ...cells.map((cell) => element(tag, cell)));

/** Returns nothing for no rows. */
export const table = (head: readonly string[], rows: readonly (readonly Content[])[]): Content =>
  rows.length === 0
    ? []
    : element('table', row('th', head), ...rows.map((cells) => row('td', cells)));
