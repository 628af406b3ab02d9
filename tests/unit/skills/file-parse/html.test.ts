import { expect, it } from 'vitest';
import { docxOf } from '../../../support/documents.ts';
import { parse } from './parse.ts';

const textOf = async (html: string): Promise<string> => (await parse('a.html', html)).text;

it.each([
  'Hello',
  '<body>Hello</body>',
  '<html><p>Hello',
  '<html><head><title>Page</title><p>Hello',
  '<html><body></body></html>Hello',
  '<table>Hello</table>',
  '<p style="font-size:0.9em">Hello',
  '<p style="opacity:0.5">Hello',
  '<p style="--display:none; fill-opacity:0">Hello',
  '<p style="display:none;display:block">Hello',
  '<p aria-hidden="true">Hello',
  '<div style="font-size:0">no<span style="font-size:12px">Hello',
  '<div style="visibility:hidden">no<span style="visibility:visible">Hello',
  '<div style="font-size:0">no<p style="font:bold 14px/1 Arial">Hello',
  '<div style="font-size:0">no<p style="font-size:calc(9px + 1vw)">Hello',
  '<div style="font-size:0">no<font size=3>Hello',
  '<div style="font-size:0">no<button>Hello',
  '<div style="font-size:0">no<table role=presentation><td>Hello',
  '<style>.a{font-size:9px}</style><div style="font-size:0">no<p class=a>Hello',
  '<p style="opacity:0; animation: appear 1s forwards">Hello',
  '<img alt="Hello">',
  '<?xml version="1.0"?><html><head><title/><script src="a.js"/></head><body>Hello',
  '<input value="Hello"><input type="hidden" value="no">',
  '<svg><title>no</title><text>Hello</text></svg>',
  '<iframe srcdoc="<p>Hello">no</iframe>',
  `${'<div>'.repeat(300)}Hello`,
])('a browser shows Hello for %s, and so does the text', async (html) => {
  expect(await textOf(html)).toBe('Hello');
});

it.each([
  '<p hidden>no</p>',
  '<p style="DISPLAY: none !important; display: block">no</p>',
  '<p style="font-size:0.0px"><b style="font-size:2em">no</b></p>',
  '<p style="opacity:0">no</p>',
  '<style>p{color:red}</style><p style="font-size:0"><b id=a>no</b></p>',
  '<p style="font:0/0 a"><b class=a>no</b></p>',
  '<script>no</script><style>no</style><template>no</template><!-- no -->',
])('%s is hidden', async (html) => {
  expect(await textOf(`<p>Hello</p>${html}`)).toBe('Hello');
});

it('keeps what surrounds an article, and returns the title', async () => {
  const article = `<p>${'Tea is a drink that many people like, at any time of the day. '.repeat(9)}`;
  const page = `<title>Tea</title><nav>Menu</nav><article>${article.repeat(5)}</article><footer>plus VAT`;
  const text = expect.stringMatching(/^Menu\n.*\nplus VAT$/s);
  expect(await parse('a.html', page)).toMatchObject({ title: 'Tea', text });
});

it.each([
  ['a caption', '<caption>Prices</caption><tr><th>a<tr><td>1', 'Prices\n\n| a |\n| --- |\n| 1 |'],
  ['no header', '<tr><td>tea<td>1', '|  |  |\n| --- | --- |\n| tea | 1 |'],
  ['blocks in a cell', '<tr><th>a<tr><td>1<br>2<p>3<b>4</b>', '| a |\n| --- |\n| 1 2 34 |'],
  [
    'merged cells',
    '<tr><th colspan=2>a<th>b<tr><td rowspan=2>1<td>2<td>3<tr><td>4<td>5',
    '| a |  | b |\n| --- | --- | --- |\n| 1 | 2 | 3 |\n|  | 4 | 5 |',
  ],
  [
    'an early footer',
    '<thead><tr><td>a<tfoot><tr><td>z<tbody><tr><td>1',
    '| a |\n| --- |\n| 1 |\n| z |',
  ],
  [
    'a transparent cell',
    '<tr><th>a<th>b<tr><td style="opacity:0">no<td hidden>no<td>2',
    '| a | b |\n| --- | --- |\n|  | 2 |',
  ],
  ['markup as text', '<tr><th>&lt;b>a\\|', '| \\<b>a\\\\\\| |\n| --- |'],
  ['a nested table', '<tr><th>a<tr><td><table><tr><td>1<td>2</table>', '| a |\n| --- |\n| 1 2 |'],
  ['only a layout role', '<tr><td><h1>Tea</h1><td>green', '# Tea\n\ngreen'],
])('a table with %s keeps its structure', async (_, rows, markdown) => {
  expect(await textOf(`<table>${rows}</table>`)).toBe(markdown);
});

it.each([
  ['10<sup>2</sup> m, H<sub>2</sub>O', '10<sup>2</sup> m, H<sub>2</sub>O'],
  ['10<span style="vertical-align: super">2</span>', '10<sup>2</sup>'],
  ['<pre><code>10<sup>2</sup></code></pre>', '10<sup>2</sup>'],
  ['<s>$20 </s>$10 <del>a</del> <strike>b</strike>', '~~$20~~ $10 ~~a~~ ~~b~~'],
  ['<p style="text-decoration: red line-through">$<s>20</s>', '~~$20~~'],
  ['<del><p>a<p>b</p></del>', '<del>\n\na\n\nb\n\n</del>'],
  [
    '<table><tr><th>m<sup>2</sup><tr style="text-decoration:line-through"><td>5</table>',
    '| m<sup>2</sup> |\n| --- |\n| ~~5~~ |',
  ],
  ['<ol><li>a<li value=9>b<li>c</ol>', '1.  a\n9.  b\n10.  c'],
  ['<ol start=0><li>a</li><p></p><li hidden>no<li>b</ol>', '0.  a\n\n1.  b'],
  ['<ol reversed><li>a<ol><li>x</ol><li>b</ol>', '2.  a\n    1.  x\n1.  b'],
  ['<ol type=A start=26><li>a<li>b<li type=i>c</ol>', 'Z.  a\nAA.  b\nxxviii.  c'],
  ['<table><tr><th>a<tr><td><ol start=3><li>x<li>y</table>', '| a |\n| --- |\n| 3. x 4. y |'],
  ['<select><option selected>no<option selected>yes</select>', '☐ no\n\n☑ yes'],
  ['<select><option disabled>a<optgroup label=G><option>b</select>', '☐ a\n\nG\n\n☑ b'],
  ['<select multiple><option>a<option selected>b<option selected>c', '☐ a\n\n☑ b\n\n☑ c'],
  ['<input type=checkbox checked>tea <input type=radio>milk', '☑ tea ☐ milk'],
  ['<input type=range value=7><input placeholder=100>', '7 (placeholder: 100)'],
  ['&lt;script>a &lt; b &amp;amp; AT&T', '\\<script>a < b \\&amp; AT&T'],
  ['<tr><th>a<th>b<tr><td>12<td>34', '| a | b |\n| --- | --- |\n| 12 | 34 |'],
  ['Pay <b style="display:inline-flex"><span>12</span><span>.99</span></b>', 'Pay **12.99**'],
  ['<h2 style="display:flex; gap:1em"><span>Title</span></h2>', '## Title'],
  ['<p style="display:flex; gap:1em"><span>12</span><b>34</b>', '12\n\n**34**'],
  ['<span style="display:block">12</span>34', '12\n\n34'],
  ['<p style="font-size:0"><span style="font-size:9px">1</span> <font size=2>2</font>', '1 2'],
  ['<p style="white-space:pre-wrap">12\n34', '12  \n34'],
  ['<math><mfrac><mn>1</mn><msup><mn>2</mn><mn>3</mn></msup></mfrac></math>', '(1)/(2^(3))'],
  ['<ruby>茶<rp>(</rp><rt>cha</rt><rp>)</rp></ruby>', '茶(cha)'],
  ['<progress value=3 max=4></progress>', '3 of 4'],
])('%s keeps its meaning', async (html, markdown) => {
  expect(await textOf(html)).toBe(markdown);
});

it('a Word document keeps its superscripts and strike-throughs', async () => {
  const run = (text: string, style = ''): string =>
    `<w:r><w:rPr>${style}</w:rPr><w:t>${text}</w:t></w:r>`;
  const runs =
    run('10') + run('2', '<w:vertAlign w:val="superscript"/>') + run('$5', '<w:dstrike/>');
  expect((await parse('a.docx', docxOf(`<w:p>${runs}</w:p>`))).text).toBe('10<sup>2</sup>~~$5~~');
});

it('a Word list keeps its start, continues after a paragraph, and restarts where told', async () => {
  const level = (at: number, start: number, format: string): string =>
    `<w:lvl w:ilvl="${at}"><w:start w:val="${start}"/><w:numFmt w:val="${format}"/></w:lvl>`;
  const list = (id: number, more = ''): string =>
    `<w:num w:numId="${id}"><w:abstractNumId w:val="0"/>${more}</w:num>`;
  const numbering = `<w:numbering xmlns:w="http://schemas.openxmlformats.org/wordprocessingml/2006/main">
    <w:abstractNum w:abstractNumId="0">${level(0, 5, 'decimal')}${level(1, 1, 'lowerLetter')}</w:abstractNum>
    ${list(1)}${list(2, '<w:lvlOverride w:ilvl="0"><w:startOverride w:val="1"/></w:lvlOverride>')}
  </w:numbering>`;
  const item = (id: number, at = 0): string =>
    `<w:p><w:pPr><w:numPr><w:ilvl w:val="${at}"/><w:numId w:val="${id}"/></w:numPr></w:pPr><w:r><w:t>x</w:t></w:r></w:p>`;
  const body = [item(1), item(1, 1), item(0), item(1), item(1, 1), item(2), item(2)].join('');
  const file = docxOf(body, '', { 'word/numbering.xml': Buffer.from(numbering) });
  expect((await parse('a.docx', file)).text).toBe(
    '5.  x\n    a.  x\n\nx\n\n6.  x\n    a.  x\n1.  x\n2.  x',
  );
});
