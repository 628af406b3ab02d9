/** Generates `llms.txt`, an index of the manual for coding agents, in the format of llmstxt.org. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.ts';

/** The format reserves the heading "Optional" for pages that a reader with little context can skip. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  Tutorials: ['README.md', 'docs/tutorials/*.md'],
  Guides: ['docs/guides/*.md'],
  Reference: ['docs/glossary.md', 'docs/reference/**/*.md'],
  Runbooks: ['docs/runbooks/*.md'],
  Optional: ['docs/internals/*.md', 'docs/{comparison,status}.md', 'CHANGELOG.md'],
};
/** A page with more headings is a list of names, which the agent should search instead. */
const HEADINGS_MAX = 24;

const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const withoutLinks = (text: string): string => text.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1');

/** Returns a page's title, its first paragraph on one line, and its second-level headings. */
function outlineOf(file: string) {
  const prose = withoutLinks(read(file).replace(/^```.*?^```$|<!--.*?-->/gms, ''));
  const [, title = file] = /^# (.*)$/m.exec(prose) ?? [];
  const [lead = ''] = prose.split(/^## /m);
  const paragraph = lead.split(/\n{2,}/).find((each) => /^[^#|\-!\s]/.test(each.trim())) ?? '';
  const headings = Array.from(prose.matchAll(/^## (?:\d+\. )?(.*)$/gm), ([, text = '']) => text);
  return { title, summary: paragraph.replace(/\s+/g, ' ').trim(), headings };
}

function entryOf(file: string, packagePath: string): string {
  const { title, summary, headings } = outlineOf(file);
  // A runbook begins with the alert that leads to it, which is not a sentence.
  const [sentence = ''] = /^Alert: .*|^.*?\.(?= [A-Z`*]|$)/.exec(summary) ?? [];
  const isListed = headings.length > 0 && headings.length <= HEADINGS_MAX;
  const notes = [sentence, isListed ? `Sections: ${headings.join('; ')}.` : ''].join(' ').trim();
  return `- [${title}](${packagePath}${file})${notes && `: ${notes}`}`;
}

/** `packagePath` leads from the index to the root of the package, and ends with a slash unless it is empty. */
export function llmsIndex(packagePath: string): string {
  const sections = Object.entries(SECTIONS).map(([heading, patterns]) => {
    const files = patterns.flatMap((pattern) => globSync(pattern, { cwd: root }).sort());
    return `## ${heading}\n\n${files.map((file) => entryOf(file, packagePath)).join('\n')}\n`;
  });
  return [
    '# Skein\n',
    `> ${outlineOf('README.md').summary}\n`,
    'This index is generated from the manual, which is part of the package. Its links are relative to this file. To write an application, read the README and the guides on workflows, actors and applications first. `skein explain CODE` describes an error, and `skein help all` lists the commands.\n',
    ...sections,
  ].join('\n');
}
