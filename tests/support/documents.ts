/** Generates test documents, both valid and malicious. */
import { crc32, deflateRawSync, deflateSync } from 'node:zlib';

/** Returns a zip archive of the named files. */
export function zipOf(files: Readonly<Record<string, string | Buffer>>): Buffer {
  const parts: Buffer[] = [];
  const directory: Buffer[] = [];
  let offset = 0;
  for (const [name, text] of Object.entries(files)) {
    const content = Buffer.from(text);
    const packed = deflateRawSync(content, { level: 9 });
    const facts = Buffer.alloc(26);
    facts.writeUInt16LE(20, 0);
    facts.writeUInt16LE(8, 4);
    facts.writeUInt32LE(crc32(content), 10);
    facts.writeUInt32LE(packed.length, 14);
    facts.writeUInt32LE(content.length, 18);
    facts.writeUInt16LE(Buffer.byteLength(name), 22);
    const at = Buffer.alloc(14);
    at.writeUInt32LE(offset, 10);
    directory.push(Buffer.from('PK\x01\x02\x14\x00'), facts, at, Buffer.from(name));
    const entry = [Buffer.from('PK\x03\x04'), facts, Buffer.from(name), packed];
    parts.push(...entry);
    offset += entry.reduce((sum, part) => sum + part.length, 0);
  }
  const index = Buffer.concat(directory);
  const end = Buffer.alloc(22);
  end.write('PK\x05\x06', 0, 'latin1');
  const count = Object.keys(files).length;
  end.writeUInt16LE(count, 8);
  end.writeUInt16LE(count, 10);
  end.writeUInt32LE(index.length, 12);
  end.writeUInt32LE(offset, 16);
  return Buffer.concat([...parts, index, end]);
}

const W = 'xmlns:w="http://schemas.openxmlformats.org/wordprocessingml/2006/main"';
const OFFICE = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument';
export const paragraph = (text: string): string => `<w:p><w:r><w:t>${text}</w:t></w:r></w:p>`;

/** Returns a Word document. `before` precedes the root element, for example a DTD. */
export const docxOf = (body: string, before = '', more: Readonly<Record<string, Buffer>> = {}) =>
  zipOf({
    '[Content_Types].xml': `<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types"><Default Extension="xml" ContentType="application/xml"/></Types>`,
    '_rels/.rels': `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="r1" Type="${OFFICE}" Target="word/document.xml"/></Relationships>`,
    'word/document.xml': `<?xml version="1.0"?>${before}<w:document ${W}><w:body>${body}</w:body></w:document>`,
    ...more,
  });

interface WorkbookParts {
  /** The merged ranges of every sheet, such as `A1:A2`. */
  readonly merged?: readonly string[];
  /** The content of each shared string. */
  readonly strings?: readonly string[];
  /** The number format of each cell style: a built-in ID or a format code. */
  readonly formats?: readonly (number | string)[];
  readonly hidden?: string;
  readonly is1904?: boolean;
  readonly fullCalcOnLoad?: boolean;
}

/** Returns an Excel workbook. `sheets` maps each name to the XML of its rows. */
export function xlsxOf(
  sheets: Readonly<Record<string, string>>,
  parts: WorkbookParts = {},
): Buffer {
  const { strings = [], formats = [], hidden, is1904 = false, fullCalcOnLoad = false } = parts;
  const names = Object.keys(sheets);
  const listed = names.map(
    (name, at) =>
      `<sheet name="${name}" r:id="r${at}" state="${name === hidden ? 'hidden' : 'visible'}"/>`,
  );
  const links = names.map((_, at) => `<Relationship Id="r${at}" Target="worksheets/${at}.xml"/>`);
  const codes = formats.map((format, at) =>
    typeof format === 'string' ? `<numFmt numFmtId="${164 + at}" formatCode="${format}"/>` : '',
  );
  const styles = formats.map(
    (format, at) => `<xf numFmtId="${typeof format === 'string' ? 164 + at : format}"/>`,
  );
  const ranges = (parts.merged ?? []).map((range) => `<mergeCell ref="${range}"/>`);
  const worksheets = Object.values(sheets).map((rows, at) => [
    `xl/worksheets/${at}.xml`,
    `<worksheet><sheetData>${rows}</sheetData>${ranges.join('')}</worksheet>`,
  ]);
  return zipOf({
    'xl/workbook.xml': `<workbook><workbookPr date1904="${is1904}"/><sheets>${listed.join('')}</sheets><calcPr fullCalcOnLoad="${Number(fullCalcOnLoad)}"/></workbook>`,
    'xl/_rels/workbook.xml.rels': `<Relationships>${links.join('')}</Relationships>`,
    'xl/sharedStrings.xml': `<sst>${strings.map((each) => `<si>${each}</si>`).join('')}</sst>`,
    'xl/styles.xml': `<styleSheet><numFmts>${codes.join('')}</numFmts><cellXfs>${styles.join('')}</cellXfs></styleSheet>`,
    ...Object.fromEntries(worksheets),
  });
}

/** Returns a PDF of the given objects. The first is the catalog. */
export function pdfOf(objects: readonly string[], trailer = ''): Buffer {
  let text = '%PDF-1.4\n';
  const places = objects.map((object, at) => {
    const place = text.length;
    text += `${at + 1} 0 obj\n${object}\nendobj\n`;
    return place;
  });
  const start = text.length;
  const lines = places.map((place) => `${String(place).padStart(10, '0')} 00000 n \n`);
  text += `xref\n0 ${objects.length + 1}\n0000000000 65535 f \n${lines.join('')}`;
  text += `trailer\n<< /Size ${objects.length + 1} /Root 1 0 R ${trailer}>>\nstartxref\n${start}\n%%EOF`;
  return Buffer.from(text, 'latin1');
}

const FONT = '<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica >>';
const CATALOG = '<< /Type /Catalog /Pages 2 0 R >>';
export const stream = (content: string, more = ''): string =>
  `<< /Length ${content.length} ${more}>>\nstream\n${content}\nendstream`;
/** Returns a Flate-compressed stream, as most PDFs use. */
export const packed = (content: string | Buffer): string =>
  stream(
    deflateSync(Buffer.from(content), { level: 9 }).toString('latin1'),
    '/Filter /FlateDecode ',
  );

/** Returns a one-page PDF. */
export const pageOf = (content: string, catalog = CATALOG): Buffer =>
  pdfOf([
    catalog,
    '<< /Type /Pages /Kids [3 0 R] /Count 1 >>',
    '<< /Type /Page /Parent 2 0 R /MediaBox [0 0 612 792] /Contents 4 0 R /Resources << /Font << /F1 5 0 R >> >> >>',
    content,
    FONT,
  ]);
export const written = (text: string): string => `BT /F1 12 Tf 72 700 Td (${text}) Tj ET`;
