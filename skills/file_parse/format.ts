/** Detects the format of a file. Magic bytes take precedence over the name and the media type. */
import { unzipSync } from 'fflate';
import { utf16Of } from './decode.ts';

export type Kind = 'pdf' | 'docx' | 'xlsx' | 'html' | 'csv' | 'md' | 'txt' | 'picture';

/**
 * The magic bytes of PNG, JPEG, GIF, WebP, TIFF (both byte orders) and BMP. Text may start the same
 * way, but has no zero bytes.
 */
const PICTURES = ['\x89PNG', '\xff\xd8\xff', 'GIF8', 'RIFF', 'II*\0', 'MM\0*', 'BM'];

const TEXT_KINDS = new Map<string, Kind>([
  ['htm', 'html'],
  ['html', 'html'],
  ['xhtml', 'html'],
  ['csv', 'csv'],
  ['tsv', 'csv'],
  ['md', 'md'],
  ['txt', 'txt'],
  ['text/html', 'html'],
  ['application/xhtml+xml', 'html'],
  ['text/csv', 'csv'],
  ['text/tab-separated-values', 'csv'],
  ['text/markdown', 'md'],
]);

function entriesOf(archive: Uint8Array): string[] {
  const names: string[] = [];
  const filter = ({ name }: { name: string }): boolean => {
    names.push(name.replaceAll('\\', '/'));
    return false;
  };
  try {
    unzipSync(archive, { filter });
  } catch {
    // The caller reports a damaged archive by its extension.
  }
  return names;
}

export function kindOf(name: string, bytes?: Uint8Array, contentType = ''): Kind {
  const startsWith = (text: string): boolean =>
    [...text].every((letter, at) => bytes?.[at] === letter.charCodeAt(0));
  const refuse = (reason: string): never => {
    throw new TypeError(`${name} ${reason}`);
  };
  if (startsWith('%PDF-')) return 'pdf';
  if (bytes?.includes(0) && PICTURES.some(startsWith)) return 'picture';
  const extension = /\.(\w+?)(?:\.gz)?$/.exec(name.toLowerCase())?.[1] ?? '';
  if (bytes && startsWith('PK\x03\x04')) {
    const entries = entriesOf(bytes);
    if (entries.includes('xl/workbook.xml')) return 'xlsx';
    if (extension === 'docx' || entries.includes('word/document.xml')) return 'docx';
  }
  if (startsWith('\xff\xfe\0\0') || startsWith('\0\0\xfe\xff'))
    refuse('is UTF-32, which is not read. Save it as UTF-8');
  if (startsWith('\xd0\xcf\x11\xe0'))
    refuse(
      'is an old Office file (xls, doc, ppt) or has a password, and is not read. Save it as xlsx, CSV, docx or PDF without a password',
    );
  const isText = !bytes?.includes(0) || utf16Of(bytes) !== undefined;
  const mediaType = contentType.replace(/;.*/s, '').trim().toLowerCase();
  const kind = TEXT_KINDS.get(extension) ?? TEXT_KINDS.get(mediaType);
  if (kind && isText) return kind;
  if (/^(pdf|docx|xls[xm]|png|jpe?g|webp|gif|tiff?|bmp)$/.test(extension))
    refuse(`has the extension .${extension}, but its content is not in that format`);
  if (isText) return 'txt';
  if (/^(xls|xlsb|ods|numbers)$/.test(extension))
    refuse(`is in the ${extension} format, which is not read. Save it as xlsx or CSV`);
  if (/^(doc|odt|odp|pptx?|pages|key|epub)$/.test(extension))
    refuse(`is in the ${extension} format, which is not read. Save it as docx or PDF`);
  return refuse(
    'has an unsupported format: expected an image, pdf, docx, xlsx, html, csv, md or plain text',
  );
}
