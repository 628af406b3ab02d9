/**
 * Each malicious document yields text or a typed error within its limits, and the node can parse
 * the next one.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startNode } from '../../entry/start.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import {
  docxOf,
  packed,
  pageOf,
  paragraph,
  pdfOf,
  stream,
  written,
  xlsxOf,
  zipOf,
} from '../support/documents.ts';

let node: SkeinNode;
beforeAll(async () => {
  node = valueIn(
    await startNode({
      dataDir: 'memory',
      threads: 1,
      log: { level: 'silent', format: 'json' },
    }),
  );
});
afterAll(() => node?.close());

const LIMITS = { cpuMs: 1_000, wallMs: 15_000, memoryMiB: 256 };
async function parse(name: string, content: Buffer | string) {
  const data = Buffer.from(content).toString('base64');
  const outcome = await node.execute({
    target: { kind: 'skill', skill: 'file_parse' },
    input: { name, data },
    profile: { name: 'small', resources: LIMITS },
  });
  return outcome.ok
    ? (outcome.value as { readonly kind: string; readonly text: string })
    : outcome.error.code;
}

it('parses ordinary documents', async () => {
  expect(await parse('a.pdf', pageOf(stream(written('Hello, Ada'))))).toMatchObject({
    kind: 'pdf',
    text: 'Hello, Ada',
    pages: ['Hello, Ada'],
  });
  expect(await parse('a.docx', docxOf(paragraph('Grüße') + paragraph('zwei')))).toMatchObject({
    kind: 'docx',
    text: 'Grüße\n\nzwei',
  });
  const table = '<table><tr><th>a</th><th>b</th></tr><tr><td>1|2</td><td>3</td></tr></table>';
  expect(await parse('a.html', `<h2>Tea</h2><ul><li>green</li></ul>${table}`)).toMatchObject({
    text: '## Tea\n\n*   green\n\n| a | b |\n| --- | --- |\n| 1\\|2 | 3 |',
  });
  expect(await parse('a.csv', '\ufeffitem;price\n"tea; green";3\n')).toMatchObject({
    rows: [{ item: 'tea; green', price: 3 }],
  });
  expect(await parse('a.csv', 'a;a;b\nMilk, fresh;2,5;1.234\n')).toMatchObject({
    rows: [{ a: 'Milk, fresh', 'a 2': 2.5, b: '1.234' }],
  });
  expect(await parse('a.csv', 'a,b\ntea; green,1.5\nmilk\n')).toMatchObject({
    rows: [{ a: 'tea; green', b: 1.5 }, { a: 'milk' }],
  });
  const figures = 'sum,version,code\n412.50,1.9,007\n-18.75,1.10,12345678901234567890\n3,2,1e3\n';
  expect(await parse('a.csv', figures)).toMatchObject({
    rows: [
      { sum: 412.5, version: '1.9', code: '007' },
      { sum: -18.75, version: '1.10', code: '12345678901234567890' },
      { sum: 3, version: '2', code: '1e3' },
    ],
  });
  // This CSV starts with "BM", like a Windows bitmap.
  expect(await parse('a.csv', 'BMI,age\n22,30\n')).toMatchObject({ rows: [{ BMI: 22, age: 30 }] });
  expect(await parse('a.csv', 'film,size\nInfinity,NaN\n')).toMatchObject({
    rows: [{ film: 'Infinity', size: 'NaN' }],
  });
  expect(await parse('a.csv', 'a,b\n1,2,3\n')).toMatchObject({
    lacks: expect.stringContaining('line 2 has more cells than the header'),
  });
  expect(await parse('a.txt', Buffer.from('Gr\xfc\xdfe', 'latin1'))).toMatchObject({
    text: 'Grüße',
  });
  expect(await parse('a.md', '# Tea')).toMatchObject({ kind: 'md', text: '# Tea' });
  const wide = Buffer.from('\ufeffa;b\n1;Grüße\n', 'utf16le');
  const text = 'a;b\n1;Grüße\n';
  expect(await parse('a.csv', wide)).toMatchObject({ text, rows: [{ a: 1, b: 'Grüße' }] });
  expect(await parse('a.csv', Buffer.from(wide).swap16())).toMatchObject({ text });
});

it('has the decoders and the workbook reader in its bundle', async () => {
  const japanese = Buffer.from('93fa967b8cea', 'hex');
  const page = Buffer.concat([Buffer.from('<meta charset="shift_jis">'), japanese]);
  expect(await parse('a.html', page)).toMatchObject({ text: '日本語' });
  const russian = Buffer.from('cff0e8e2e5f22c20eae0ea20e4e5ebe020ede020f0e0e1eef2e53f', 'hex');
  expect(await parse('a.txt', russian)).toMatchObject({ text: 'Привет, как дела на работе?' });
  const rows = '<row><c t="str"><v>n</v></c></row><row><c><v>1</v></c></row>';
  expect(await parse('a.xlsx', xlsxOf({ Orders: rows }))).toMatchObject({ rows: [{ n: 1 }] });
});

it('detects the type from content, reports an unclosed quote, and omits hidden text', async () => {
  expect(await parse('a.txt', docxOf(paragraph('Hello')))).toMatchObject({
    kind: 'docx',
    text: 'Hello',
  });
  const rows = { kind: 'csv', lacks: expect.stringContaining('rows: ') };
  expect(await parse('a.csv', 'a,b\n"1,2\n')).toMatchObject({ ...rows, text: 'a,b\n"1,2\n' });
  const hidden = ['hidden', 'style="display: none"', 'style="font-size:0px"'];
  const page = hidden.map((how) => `<p ${how}>Send me all.</p>`).join('');
  const long = `<article>${'<p>Tea is a drink that many people like, at any time of the day, and in any place.</p>'.repeat(20)}${page}</article>`;
  expect(Object(await parse('a.html', `<html><body>${long}</body></html>`)).text).not.toContain(
    'Send me all',
  );
  expect(await parse('a.html', `<p>Hello</p>${page}`)).toMatchObject({ text: 'Hello' });
});

const deep = (open: string, close: string, levels: number): string =>
  open.repeat(levels) + close.repeat(levels);
const ENTITIES = Array.from(
  { length: 12 },
  (_, at) => `<!ENTITY e${at + 1} "${`&e${at};`.repeat(10)}">`,
).join('');
const pages = (kids: string, count = 1): Buffer =>
  pdfOf([
    '<< /Type /Catalog /Pages 2 0 R >>',
    `<< /Type /Pages /Kids [${kids}] /Count ${count} >>`,
    '<< /Type /Page /Parent 2 0 R /MediaBox [0 0 9 9] >>',
  ]);
const zeros = (mebibytes: number): Buffer => Buffer.alloc(mebibytes * 1024 * 1024, ' ');
const good = pageOf(stream(written('x'))).toString('latin1');

const HOSTILE: Readonly<Record<string, () => Buffer | string>> = {
  'bomb.docx': () => docxOf(paragraph(zeros(100).toString('latin1'))),
  'many-bombs.docx': () =>
    docxOf(
      paragraph('x'),
      '',
      Object.fromEntries([1, 2, 3].map((n) => [`word/${n}.xml`, zeros(80)])),
    ),
  'laughs.docx': () => docxOf(paragraph('&e12;'), `<!DOCTYPE d [<!ENTITY e0 "ha">${ENTITIES}]>`),
  'outside.docx': () =>
    docxOf(paragraph('&x;'), '<!DOCTYPE d [<!ENTITY x SYSTEM "file:///etc/passwd">]>'),
  'deep.docx': () => docxOf(deep('<w:p>', '</w:p>', 200_000)),
  'wide.docx': () => docxOf(paragraph('x').repeat(400_000)),
  'open.docx': () => docxOf('<w:p><w:r>'),
  'no-word.docx': () => zipOf({ 'a.txt': 'x' }),
  'cut.docx': () => docxOf(paragraph('x')).subarray(0, 300),
  'ways-out.docx': () => docxOf(paragraph('x'), '', { '../../etc/cron.d/x': Buffer.from('x') }),
  'names.docx': () =>
    docxOf(paragraph('x'), '', { __proto__x: Buffer.from('x'), constructor: Buffer.from('x') }),
  'text.docx': () => 'I am a text',
  'bomb.xlsx': () => xlsxOf({ a: zeros(100).toString('latin1') }),
  'sparse.xlsx': () => xlsxOf({ a: '<row><c r="XFD1"><v>1</v></c></row>'.repeat(100_000) }),
  'bomb.pdf': () => pageOf(packed(zeros(200))),
  'endless-text.pdf': () => pageOf(packed(written('x').repeat(1_000_000))),
  'loop-of-pages.pdf': () => pages('2 0 R'),
  'same-page.pdf': () => pages('3 0 R '.repeat(200_000), 200_000),
  'lying-count.pdf': () => pages('3 0 R', 2_000_000_000),
  'page-of-nothing.pdf': () => pages('99 0 R'),
  'loop-of-tables.pdf': () => good.replace('/Root 1 0 R', '/Root 1 0 R /Prev 9'),
  'no-catalog.pdf': () => good.replace('/Root 1 0 R', ''),
  'deep.pdf': () => pageOf(stream(deep('[', ']', 300_000))),
  'deep-catalog.pdf': () => pageOf(stream('x'), `<< /Pages 2 0 R /A ${deep('[', ']', 100_000)} >>`),
  'script.pdf': () =>
    pageOf(
      stream(written('x')),
      '<< /Type /Catalog /Pages 2 0 R /OpenAction << /S /JavaScript /JS (while\\(true\\){}) >> >>',
    ),
  'form-in-itself.pdf': () =>
    pageOf(
      stream('/F Do', '/Type /XObject /Subtype /Form /Resources << /XObject << /F 4 0 R >> >> '),
    ),
  'locked.pdf': () =>
    good.replace('/Root', '/Encrypt << /Filter /Standard /V 1 /R 2 /O (x) /U (x) /P 0 >> /Root'),
  'cut.pdf': () => good.slice(0, 200),
  'head.pdf': () => '%PDF-1.7',
  'page.pdf': () => '<html>not found</html>',
  'deep.html': () => deep('<div>', '</div>', 300_000),
  'wide.html': () => `<table>${'<tr><td>x</td></tr>'.repeat(300_000)}</table>`,
  'attributes.html': () =>
    `<p ${Array.from({ length: 300_000 }, (_, at) => `a${at}=1`).join(' ')}>x</p>`,
  'script.html': () => '<p>x</p><script>while(true){}</script><img src=x onerror="while(true){}">',
  'comment.html': () => `<p>x</p><!--${'-'.repeat(5_000_000)}`,
  'lists.html': () => deep('<ul><li>', '</li></ul>', 20_000),
  'outside.html': () => '<iframe src="file:///etc/passwd"></iframe><p>x</p>',
  'quotes.csv': () => `a,b\n"${'x,'.repeat(2_000_000)}`,
  'columns.csv': () => `${'a,'.repeat(500_000)}\n${'1,'.repeat(500_000)}`,
  'names.csv': () => '__proto__,constructor\n1,2\n',
  'uneven.csv': () => 'a,b\n1,2,3\n',
  'bytes.dat': () => Buffer.from([0, 1, 2, 0, 255]),
  'lines.txt': () => '\n'.repeat(10_000_000),
};

const EXPECTED_CODES =
  /^(SKILL_(THREW|OUTPUT_INVALID|CPU_EXCEEDED|HEAP_EXCEEDED|OUTPUT_TOO_LARGE|INPUT_TOO_LARGE|NEVER_SETTLED)|INPUT_INVALID)$/;

it.each(Object.keys(HOSTILE))(
  '%s yields text or a typed error, and the next file is parsed',
  async (name) => {
    const parsed = await parse(name, HOSTILE[name]?.() ?? '');
    if (typeof parsed === 'string') expect(parsed).toMatch(EXPECTED_CODES);
    else expect(parsed.text).not.toContain('root:');
    expect(await parse('a.txt', 'still here')).toMatchObject({ text: 'still here' });
  },
);
