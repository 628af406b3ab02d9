/** Reads the cells of an Office Open XML workbook (ECMA-376) as a stream of records. */
import { unzipSync } from 'fflate';
import { Parser } from 'saxen';
import type { Cell } from './columns.ts';
import { decodeChunks, utf16Of } from './decode.ts';
import type { TableRecord } from './layout.ts';
import { COLUMNS_MAX } from './table.ts';

/** The size of one part of a workbook after decompression. */
const PART_BYTES_MAX = 256 * 1024 * 1024;
const DAY_MS = 86_400_000;

type Attributes = Readonly<Record<string, string | undefined>>;
interface Visitor {
  readonly open?: (name: string, attributes: () => Attributes) => void;
  /** `text` is the text since the last opening tag. */
  readonly close?: (name: string, text: string) => void;
}

const localName = (name: string): string => name.slice(name.indexOf(':') + 1);
const ENTITIES: Attributes = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };
const withoutEntities = (text: string): string =>
  text.replace(/&(?:#(x[\da-f]+|\d+)|(amp|lt|gt|quot|apos));/gi, (whole, code, name) => {
    if (!code) return ENTITIES[name] ?? whole;
    const point = Number(`0${code}`);
    return point > 0x10ffff ? whole : String.fromCodePoint(point);
  });
/** Excel writes characters that XML forbids as `_x000D_`. */
const unescaped = (text: string): string =>
  text
    .replace(/_x([\da-f]{4})_/gi, (_, code) => String.fromCharCode(Number.parseInt(code, 16)))
    .toWellFormed();

/** Parses one part, and yields after each chunk. A missing part has no elements. */
function* visit(archive: Uint8Array, path: string, { open, close }: Visitor): Generator<void> {
  let isFound = false;
  const [bytes] = Object.values(
    unzipSync(archive, {
      filter: ({ name, originalSize }) => {
        if (isFound || name.replaceAll('\\', '/').toLowerCase() !== path.toLowerCase())
          return false;
        if (originalSize > PART_BYTES_MAX)
          throw new RangeError(
            `${path} has ${originalSize} bytes after decompression, and the limit is ${PART_BYTES_MAX}. Split the workbook, or save the sheet as CSV`,
          );
        isFound = true;
        return true;
      },
    }),
  );
  if (!bytes) return;
  let text = '';
  const parser = new Parser();
  parser.on('openTag', (name, attributes) => {
    text = '';
    open?.(localName(name), () =>
      Object.fromEntries(
        Object.entries(attributes()).map(([key, value]) => [
          localName(key),
          withoutEntities(value),
        ]),
      ),
    );
  });
  parser.on('closeTag', (name) => close?.(localName(name), text));
  parser.on('text', (part) => {
    text += withoutEntities(part);
  });
  parser.on('cdata', (part) => {
    text += part;
  });
  parser.on('error', ({ message }) => {
    throw new Error(`${path} is damaged: ${message}`);
  });
  for (const chunk of decodeChunks(bytes, utf16Of(bytes) ?? 'utf-8')) {
    parser.write(chunk);
    yield;
  }
  parser.end();
}

function read(archive: Uint8Array, path: string, visitor: Visitor): void {
  for (const _ of visit(archive, path, visitor));
}

/** Collects the runs of a rich text, without its phonetic guides. */
class RichText {
  #text = '';
  #beforeGuide = '';

  open(name: string): void {
    if (name === 'rPh') this.#beforeGuide = this.#text;
  }

  close(name: string, text: string): void {
    if (name === 't') this.#text += text;
    if (name === 'rPh') this.#text = this.#beforeGuide;
  }

  take(): string {
    const text = this.#text;
    this.#text = '';
    return unescaped(text);
  }
}

/** Returns a code of the same kind as a built-in number format. */
function builtInFormat(id: number): string {
  if (id === 46) return '[h]';
  if ((id >= 18 && id <= 21) || id === 32 || id === 33 || id === 45 || id === 47) return 'h';
  return (id >= 14 && id <= 22) || (id >= 27 && id <= 36) || (id >= 50 && id <= 58) ? 'd' : '';
}

/** Returns the converter for the numbers of one format. Dates and times become ISO 8601 text. */
function converterOf(format: string, is1904: boolean): (value: number) => Cell {
  const code = format.replace(/"[^"]*"|[\\_*].|\[(?![hms]+\])[^\]]*\]|general/gi, '');
  if (/^00+$/.test(code))
    return (value) =>
      Number.isInteger(value) && value >= 0 ? String(value).padStart(code.length, '0') : value;
  if (!/[ymdhs]/i.test(code)) return (value) => (Math.abs(value) >= 1e15 ? String(value) : value);
  const hasDate = /[yd]/i.test(code) || !/[hs]/i.test(code);
  return (value) => {
    if (value < 0 || value >= 2_958_466) return value;
    const ms = Math.round(value * DAY_MS);
    // The 1900 system counts a 29 February 1900, which did not exist.
    const epoch = is1904 ? Date.UTC(1904, 0, 1) : Date.UTC(1899, 11, value < 61 ? 31 : 30);
    const moment = new Date(epoch + ms).toISOString().replace(/(\.000)?Z$/, '');
    if (code.includes('[')) return `${Math.floor(ms / 3_600_000)}${moment.slice(13)}`;
    if (!hasDate && value < 1) return moment.slice(11);
    return ms % DAY_MS === 0 && !/h/i.test(code) ? moment.slice(0, 10) : moment;
  };
}

const csvCell = (cell: Cell): string =>
  /[",\r\n]/.test(String(cell)) ? `"${String(cell).replaceAll('"', '""')}"` : String(cell);

function columnOf(reference: string): number {
  let column = 0;
  for (const letter of reference.replace(/\d+$/, ''))
    column = column * 26 + Number.parseInt(letter, 36) - 9;
  if (column >= 1 && column <= COLUMNS_MAX) return column - 1;
  throw new RangeError(`the cell reference ${reference} is not in the columns A to XFD`);
}

export interface Sheet {
  readonly name: string;
  readonly path: string;
  readonly isHidden: boolean;
}

export class Workbook {
  readonly sheets: Sheet[] = [];
  /** The first formula that the file stores without its result. */
  uncomputed: string | undefined;
  /** The first formula whose result may be the 0 that libraries store instead of computing it. */
  placeholder: string | undefined;
  /** The workbook asks for all formulas to be computed when it is opened. */
  #isStale = false;
  readonly #archive: Uint8Array;
  readonly #strings: string[] = [];
  readonly #converters: ((value: number) => Cell)[] = [];

  constructor(archive: Uint8Array) {
    this.#archive = archive;
    const paths = new Map<string | undefined, string>();
    read(archive, 'xl/_rels/workbook.xml.rels', {
      open: (_, attributes) => {
        const { Id, Type = '', Target = '' } = attributes();
        const path = Target.startsWith('/') ? Target.slice(1) : `xl/${Target}`;
        paths.set(Id, path).set(Type.split('/').at(-1), path);
      },
    });
    let is1904 = false;
    read(archive, 'xl/workbook.xml', {
      open: (tag, attributes) => {
        const { name = '', id, state = 'visible', date1904, fullCalcOnLoad } = attributes();
        if (fullCalcOnLoad === '1' || fullCalcOnLoad === 'true') this.#isStale = true;
        if (date1904 === '1' || date1904 === 'true') is1904 = true;
        if (tag === 'sheet')
          this.sheets.push({ name, path: paths.get(id) ?? '', isHidden: state !== 'visible' });
      },
    });
    this.#readStrings(paths.get('sharedStrings') ?? 'xl/sharedStrings.xml');
    this.#readStyles(paths.get('styles') ?? 'xl/styles.xml', is1904);
  }

  #readStrings(path: string): void {
    const rich = new RichText();
    read(this.#archive, path, {
      open: (name) => rich.open(name),
      close: (name, text) =>
        name === 'si' ? this.#strings.push(rich.take()) : rich.close(name, text),
    });
  }

  #readStyles(path: string, is1904: boolean): void {
    const formats = new Map<string, string>();
    let isCellStyle = false;
    read(this.#archive, path, {
      open: (name, attributes) => {
        const { numFmtId = '0', formatCode = '' } = attributes();
        if (name === 'numFmt') formats.set(numFmtId, formatCode);
        if (name === 'cellXfs' || name === 'cellStyleXfs') isCellStyle = name === 'cellXfs';
        if (name === 'xf' && isCellStyle)
          this.#converters.push(
            converterOf(formats.get(numFmtId) ?? builtInFormat(Number(numFmtId)), is1904),
          );
      },
    });
  }

  #cellOf({ t: type = 'n', s: style = '0' }: Attributes, value: string): Cell {
    if (value === '') return '';
    if (type === 'b') return value === '1' || value === 'true';
    if (type === 's') {
      const text = this.#strings[Number(value)];
      if (text === undefined) throw new Error(`the shared string ${value} is missing`);
      return text;
    }
    if (type !== 'n' || !Number.isFinite(Number(value)) || /^-?\d{16,}$/.test(value))
      return unescaped(value);
    return (this.#converters[Number(style)] ?? converterOf('', false))(Number(value) || 0);
  }

  *records({ name: sheet, path }: Sheet): Generator<TableRecord> {
    const ready: TableRecord[] = [];
    const rich = new RichText();
    let cells: Cell[] = [];
    let cell: Attributes = {};
    let value = '';
    let hasFormula = false;
    let isSheet = false;
    let line = 0;
    let width = 0;
    const open: Visitor['open'] = (name, attributes) => {
      isSheet = true;
      rich.open(name);
      if (name === 'row') line = Number(attributes().r ?? line + 1);
      if (name === 'f') hasFormula = true;
      if (name !== 'c') return;
      cell = attributes();
      value = '';
      hasFormula = false;
    };
    const close: Visitor['close'] = (name, text) => {
      rich.close(name, text);
      if (name === 'v') value = text;
      if (name === 'c') {
        if (hasFormula && value === '' && cell.t !== 'str')
          this.uncomputed ??= cell.r ?? `row ${line}`;
        if (hasFormula && value === '0' && this.#isStale)
          this.placeholder ??= cell.r ?? `row ${line}`;
        const column = cell.r === undefined ? cells.length : columnOf(cell.r);
        const content = rich.take() || this.#cellOf(cell, value);
        cells[column] = typeof content === 'string' ? content.trim() : content;
      }
      if (name !== 'row') return;
      const extent = cells.findLastIndex((each) => each !== undefined && each !== '') + 1;
      width = Math.max(width, extent);
      const dense = Array.from({ length: extent && width }, (_, at) => cells[at] ?? '');
      ready.push({ cells: dense, line, raw: `${dense.map(csvCell).join(',')}\n` });
      cells = [];
    };
    for (const _ of visit(this.#archive, path, { open, close })) yield* ready.splice(0);
    if (!isSheet) throw new Error(`the sheet "${sheet}" is missing from the archive`);
  }
}
