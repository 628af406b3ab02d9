import type { Markup } from 'turndown/lib/turndown.browser.es.js';
import type { Reader } from './pictures.ts';

interface Input {
  /** The file name. Its extension determines the format of a text file. */
  name: string;
  /** The content of the file, as base64. */
  data?: string;
  text?: string;
  /** The first PDF page to read. */
  page?: number;
}

interface Parsed {
  name: string;
  kind: 'pdf' | 'docx' | 'html' | 'csv' | 'md' | 'txt' | 'picture';
  /** The text, as Markdown if the file has headings, lists or tables. */
  text: string;
  /** The text of each PDF page. */
  pages?: string[];
  /** The OCR confidence, from 0 to 100. */
  confidence?: number;
  /** The rows of a CSV file, keyed by the names in its header line. */
  rows?: { [column: string]: string | number }[];
  /** What is missing from the result, and why. */
  lacks?: string;
}

/**
 * Extracts the text of a document. The parsers run in the sandbox because documents are untrusted
 * input.
 */
export default async function parseFile({ name, data = '', text, page }: Input): Promise<Parsed> {
  const bytes = text === undefined ? bytesOf(data) : undefined;
  const kind = kindOf(name, bytes);
  try {
    if (kind === 'pdf') return { name, kind, ...(await pdf(bytes ?? noBytes(kind), page)) };
    if (kind === 'picture') {
      const { openReader } = await import('./pictures.ts');
      const words = (await openReader()).picture(bytes ?? noBytes(kind));
      const none = { lacks: 'text: no words were found' };
      return { name, kind, ...words, ...(words.text === '' ? none : hardToRead(words.confidence)) };
    }
    if (kind === 'docx') return { name, kind, text: await docx(bytes ?? noBytes(kind)) };
  } catch (thrown) {
    const { message = 'unknown error' } = Object(thrown) as { message?: string };
    // The call hit its memory limit, which is not an error in the file.
    if (message.includes('allocation failed'))
      throw new RangeError('Array buffer allocation failed');
    throw new Error(`${name} cannot be read as ${kind}: ${message}`);
  }
  const content = text ?? textOf(bytes ?? new Uint8Array());
  if (kind === 'html') return { name, kind, text: await markdown(content) };
  if (kind !== 'csv') return { name, kind, text: content };
  return { name, kind, text: content, ...(await tableOf(content)) };
}

/** A table with more values would exceed the output limit of a skill. */
const VALUES_MAX = 90_000;

async function tableOf(text: string): Promise<Pick<Parsed, 'rows' | 'lacks'>> {
  const { parse } = await import('csv-parse/sync');
  const lacks = (why: string) => ({ lacks: `rows: ${why}; the text is all there` });
  try {
    const delimiter = delimiterOf(text);
    // In a file with decimal commas, 1.234 is ambiguous: the dot may separate thousands.
    const hasDecimalCommas =
      delimiter !== ',' && /(?:^|[;\t])-?\d[\d.]*,\d+(?:[;\t\r]|$)/m.test(text);
    const rows: { [column: string]: string | number }[] = parse(text, {
      bom: true,
      delimiter,
      relax_column_count_less: true,
      columns: namesOf,
    });
    const columns = Object.keys(rows.reduce((all, row) => Object.assign(all, row), {}));
    for (const column of columns) convertNumbers(rows, column, hasDecimalCommas);
    const values = rows.length * (1 + Object.keys(rows[0] ?? {}).length);
    return values <= VALUES_MAX ? { rows } : lacks(`${rows.length} are too many`);
  } catch (thrown) {
    return lacks((thrown as Error).message);
  }
}

/**
 * Converts a column's values to numbers. Amounts such as 412.50 and 18.75 convert, but versions
 * such as 1.9 and 1.10 do not. Values with a leading zero or too many digits also stay strings.
 */
function convertNumbers(
  rows: { [column: string]: string | number }[],
  column: string,
  hasDecimalCommas: boolean,
): void {
  const decimalsOf = (row: { [column: string]: string | number }): string | undefined =>
    /^-?(?:0|[1-9]\d*)(?:\.(\d+))?$/.exec(String(row[column]))?.[1];
  const all = rows.map(decimalsOf).filter((decimals) => decimals !== undefined);
  const isEven = new Set(all.map(({ length }) => length)).size < 2;
  if (!isEven && all.some((decimals) => decimals.endsWith('0'))) return;
  for (const row of rows) {
    const value = String(row[column]);
    const decimals = decimalsOf(row);
    const isPlain = String(Number(value)) === value && Number.isFinite(Number(value));
    const isWritten = isPlain || (decimals && value.length < 16);
    if (isWritten && !(hasDecimalCommas && decimals)) row[column] = Number(value);
  }
}

/** Returns the most frequent delimiter of the first line, ignoring quoted text. */
function delimiterOf(text: string): string {
  const [line = ''] = text
    .slice(0, 10_000)
    .replace(/"[^"]*"/g, '')
    .split(/[\r\n]/, 1);
  const count = (mark: string): number => line.split(mark).length;
  return [',', ';', '\t'].reduce((best, mark) => (count(mark) > count(best) ? mark : best));
}

/** Makes the column names unique and safe to use as object keys. */
function namesOf(line: string[]): string[] {
  const names = new Set<string>();
  const seen = new Map<string, number>();
  for (const each of line) {
    const name = each === '__proto__' ? 'proto' : each;
    let [own, times] = [name, seen.get(name) ?? 1];
    while (names.has(own)) own = `${name} ${++times}`;
    seen.set(name, times);
    names.add(own);
  }
  return [...names];
}

/** `Uint8Array.fromBase64` is a hundred times faster where the engine has it. */
const bytesOf = (data: string): Uint8Array => {
  const { fromBase64 } = Uint8Array as { fromBase64?: (text: string) => Uint8Array };
  return fromBase64?.(data) ?? Uint8Array.from(Buffer.from(data, 'base64'));
};

const noBytes = (kind: string): never => {
  throw new TypeError(`a ${kind} file is binary: pass it as base64 in data, not in text`);
};

/**
 * The magic bytes of PNG, JPEG, GIF, WebP, TIFF (both byte orders) and BMP. Text may start the same
 * way, but has no zero bytes.
 */
const PICTURES = ['\x89PNG', '\xff\xd8\xff', 'GIF8', 'RIFF', 'II*\0', 'MM\0*', 'BM'];

/** Detects the format. Magic bytes take precedence over the extension. */
function kindOf(name: string, bytes?: Uint8Array): Parsed['kind'] {
  const startsWith = (text: string): boolean =>
    [...text].every((letter, at) => bytes?.[at] === letter.charCodeAt(0));
  if (bytes && startsWith('%PDF-')) return 'pdf';
  if (bytes?.includes(0) && PICTURES.some(startsWith)) return 'picture';
  const extension = /\.(\w+)$/.exec(name.toLowerCase())?.[1] ?? '';
  if (bytes && startsWith('PK') && (extension === 'docx' || isWord(bytes))) return 'docx';
  const known = {
    htm: 'html',
    html: 'html',
    csv: 'csv',
    tsv: 'csv',
    md: 'md',
    txt: 'txt',
  } as const;
  const kind = known[extension as keyof typeof known];
  const isText = !bytes?.includes(0) || isUtf16(bytes);
  if (kind && isText) return kind;
  if (/^(pdf|docx|png|jpe?g|webp|gif|tiff?|bmp)$/.test(extension))
    throw new TypeError(
      `${name} has the extension .${extension}, but its content is not in that format`,
    );
  if (!isText)
    throw new TypeError(
      `${name} has an unsupported format: expected an image, pdf, docx, html, csv, md or plain text`,
    );
  return 'txt';
}

/** A zip archive stores its file names uncompressed. */
const isWord = (bytes: Uint8Array): boolean => Buffer.from(bytes).includes('word/document.xml');
const isUtf16 = ([first, second]: Uint8Array): boolean =>
  (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);

/** Decodes UTF-16 with a byte order mark, UTF-8, or else Windows-1252. */
function textOf(bytes: Uint8Array): string {
  if (isUtf16(bytes))
    return new TextDecoder(bytes[0] === 0xff ? 'utf-16le' : 'utf-16be').decode(bytes);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder('windows-1252').decode(bytes);
  }
}

/** The most pages to OCR in one call, because a full page takes seconds. */
const SCANNED_MAX = 10;

async function pdf(bytes: Uint8Array, first = 1): Promise<Omit<Parsed, 'name' | 'kind'>> {
  const { extractText, getDocumentProxy } = await import('unpdf');
  const source = await getDocumentProxy(bytes, {
    isOffscreenCanvasSupported: false,
    isImageDecoderSupported: false,
  });
  const { text: written } = await extractText(source, { mergePages: false });
  const pages: string[] = [];
  const confidences: number[] = [];
  let reader: Reader | undefined;
  let left = SCANNED_MAX;
  for (const [at, text] of written.entries()) {
    if (at + 1 < first) continue;
    if (text.trim() !== '') {
      pages.push(text);
      continue;
    }
    if (left-- === 0) break;
    reader ??= await (await import('./pictures.ts')).openReader();
    const words = await reader.page(source, at + 1);
    pages.push(words.map((each) => each.text).join('\n\n'));
    confidences.push(...words.map(({ confidence }) => confidence));
  }
  const next = first + pages.length;
  const confidence = Math.round(sum(confidences) / confidences.length);
  return {
    text: pages.join('\n\n'),
    pages,
    ...(confidences.length > 0 ? { confidence, ...hardToRead(confidence) } : {}),
    ...(next <= written.length
      ? { lacks: `pages ${next} to ${written.length}: go on with { "page": ${next} }` }
      : {}),
  };
}

const hardToRead = (confidence: number): Pick<Parsed, 'lacks'> =>
  confidence < 60 ? { lacks: 'certainty: it is hard to read, or lies on its side' } : {};

const sum = (numbers: number[]): number => numbers.reduce((all, each) => all + each, 0);

async function docx(bytes: Uint8Array): Promise<string> {
  const { default: mammoth } = await import('mammoth');
  const { value } = await mammoth.convertToHtml({ buffer: Buffer.from(bytes) });
  return markdown(value);
}

/** Content that a human reader cannot see is dropped, because it may be a prompt injection. */
const INVISIBLE = 'script, style, noscript, template, [hidden], [aria-hidden="true"]';
const HIDDEN =
  /display\s*:\s*none|visibility\s*:\s*hidden|font-size\s*:\s*0|opacity\s*:\s*0(?![.\d])/i;

/** Converts HTML to Markdown. If the page has an article, only the article is kept. */
async function markdown(html: string): Promise<string> {
  const { parseHTML } = await import('linkedom');
  const { Readability, isProbablyReaderable } = await import('@mozilla/readability');
  const { default: TurndownService } = await import('turndown/lib/turndown.browser.es.js');
  const bodyOf = (text: string) =>
    parseHTML(`<!doctype html><html><body>${text}</body></html>`).document;
  const page = /<body[\s>]/i.test(html) ? parseHTML(html).document : bodyOf(html);
  for (const part of page.querySelectorAll(INVISIBLE)) part.remove();
  for (const part of page.querySelectorAll('[style]'))
    if (HIDDEN.test(part.getAttribute('style') ?? '')) part.remove();
  const article = isProbablyReaderable(page) ? new Readability(page).parse() : null;
  const content = article?.content ? bodyOf(article.content).body : page.body;
  const writer = new TurndownService({ headingStyle: 'atx', codeBlockStyle: 'fenced' });
  const title = article?.title ? `# ${article.title}\n\n` : '';
  writer.addRule('table', { filter: 'table', replacement: (_, table) => markdownTable(table) });
  return `${title}${writer.turndown(content)}`;
}

function markdownTable(table: Markup): string {
  const lineOf = (cells: string[]): string => `| ${cells.join(' | ')} |`;
  const rows = [...table.querySelectorAll('tr')].map((row) =>
    [...row.querySelectorAll('th, td')].map(({ textContent }) =>
      (textContent ?? '').trim().replace(/\s+/g, ' ').replaceAll('|', '\\|'),
    ),
  );
  const [head = [], ...others] = rows;
  const lines = [head, head.map(() => '---'), ...others].map(lineOf);
  return `\n\n${lines.join('\n')}\n\n`;
}
