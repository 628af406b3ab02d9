/** Reads CSV files and workbooks as tables. */
import { csvRecords, delimiterOf, SEP_LINE } from './csv.ts';
import type { Text } from './decode.ts';
import { jsonBytesOf, type Table, type TableOptions, tableOf } from './table.ts';

const MIB = 1024 * 1024;
/** The output limit of the skill is 16 MiB. The rest is left for names and notes. */
const OUTPUT_BYTES = 15.75 * MIB;
/** The pieces of a large file are smaller, so that the file and its piece fit in memory together. */
const PIECE_BYTES = 4 * MIB;
const DOS_END_OF_FILE = '\x1a';
const UNQUOTED_PUNCTUATION = /^[^"\r\n]*[,;|] /m;

/** Returns the whole text, unless it leaves no space for rows. */
function wholeText({ chunks }: Text): { text: string; bytes: number } | undefined {
  let bytes = 0;
  for (const chunk of chunks()) {
    bytes += jsonBytesOf(chunk);
    if (bytes > OUTPUT_BYTES - MIB / 4) return undefined;
  }
  return { text: [...chunks()].join(''), bytes };
}

export function readCsv(
  text: Text,
  options: TableOptions & { readonly delimiter?: string },
): Table {
  const delimiter = options.delimiter ?? delimiterOf(text.chunks());
  // A call that asks for no piece gets the whole text even if the rows do not all fit.
  const whole =
    options.offset === undefined && options.limit === undefined ? wholeText(text) : undefined;
  const table = tableOf(
    csvRecords(text.chunks(), delimiter),
    {
      delimiter,
      pieceBytes: whole ? OUTPUT_BYTES - whole.bytes : PIECE_BYTES,
      isDirective: ({ line, raw }) => raw === DOS_END_OF_FILE || (line === 1 && SEP_LINE.test(raw)),
    },
    options,
  );
  if (delimiter === '' && UNQUOTED_PUNCTUATION.test(table.text))
    table.notes.push('rows: the file is read as one column; to split it, pass "delimiter"');
  return { ...table, text: whole?.text ?? table.text, notes: [...text.notes, ...table.notes] };
}

/** Reads the named sheet, or else the first visible sheet that is not empty. */
export async function readXlsx(
  bytes: Uint8Array,
  options: TableOptions & { readonly sheet?: string },
): Promise<Table & { readonly sheet: string; readonly sheets: string[] }> {
  const { Workbook } = await import('./xlsx.ts');
  const workbook = new Workbook(bytes);
  const sheets = workbook.sheets.map(({ name }) => name);
  const candidates = workbook.sheets.filter(({ name, isHidden }) =>
    options.sheet === undefined ? !isHidden : name === options.sheet,
  );
  for (const sheet of candidates) {
    const table = tableOf(workbook.records(sheet), { pieceBytes: OUTPUT_BYTES / 2 }, options);
    if (table.text.trim() === '' && !table.totalRows && sheet !== candidates.at(-1)) continue;
    if (options.sheet === undefined && sheets.length > 1)
      table.notes.push(`sheets: only "${sheet.name}" was read; for another, pass "sheet"`);
    if (workbook.uncomputed)
      table.notes.push(
        `values: formulas have no stored result, first in ${workbook.uncomputed}; open and save the file in a spreadsheet program`,
      );
    if (workbook.placeholder)
      table.notes.push(
        `values: the formulas were not computed, so a result of 0 may be a placeholder, first in ${workbook.placeholder}; recalculate and save the file in a spreadsheet program`,
      );
    return { ...table, sheet: sheet.name, sheets };
  }
  const wanted = options.sheet === undefined ? 'visible sheet' : `sheet "${options.sheet}"`;
  throw new TypeError(`it has no ${wanted}. Its sheets are ${JSON.stringify(sheets)}`);
}
