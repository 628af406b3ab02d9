/**
 * Tests OCR. Each malicious image yields text or a typed error within its limits, and the next
 * image can be read.
 */
import { readFile } from 'node:fs/promises';
import { crc32, deflateSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startNode } from '../../entry/start.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { pdfOf } from '../support/documents.ts';

let node: SkeinNode;
beforeAll(async () => {
  node = valueIn(
    await startNode({ dataDir: 'memory', threads: 1, log: { level: 'silent', format: 'json' } }),
  );
});
afterAll(() => node?.close());

interface Read {
  readonly text: string;
  readonly confidence?: number;
  readonly pages?: readonly string[];
  readonly lacks?: string;
}
async function parse(name: string, content: Buffer): Promise<Read | string> {
  const input = { name, data: content.toString('base64') };
  const outcome = await node.execute({ target: { kind: 'skill', skill: 'file_parse' }, input });
  return outcome.ok ? (outcome.value as unknown as Read) : outcome.error.code;
}
const fixture = (name: string): Promise<Buffer> =>
  readFile(new URL(`../fixtures/pictures/${name}`, import.meta.url));

const LETTER = `Invoice 2026-1187
Dear Ms. Okafor,
the pallets were delivered to gate 3 in Mill Lane on 14 November. The total is 1,284.50 EUR, payable
within thirty days.
Kind regards,
Harbour Freight Ltd.`;

/** Returns the edit distance as a share of the expected text's length. */
function errorRate(text: string, wanted: string): number {
  let row = Array.from({ length: wanted.length + 1 }, (_, at) => at);
  for (const [at, letter] of [...text].entries()) {
    const next = [at + 1];
    for (let to = 1; to <= wanted.length; to++) {
      const changed = (row[to - 1] ?? 0) + (letter === wanted[to - 1] ? 0 : 1);
      next.push(Math.min(changed, (row[to] ?? 0) + 1, (next[to - 1] ?? 0) + 1));
    }
    row = next;
  }
  return (row.at(-1) ?? 0) / wanted.length;
}

describe('the text', () => {
  it.each(['letter.png', 'photo.jpg', 'scan.pdf'])('in %s is recognized', async (name) => {
    const read = (await parse(name, await fixture(name))) as Read;
    const [first = read.text, ...others] = read.pages ?? [];
    expect(errorRate(first, LETTER)).toBeLessThan(0.05);
    expect(read.confidence).toBeGreaterThan(80);
    expect(others).toEqual(name === 'scan.pdf' ? ['This page was written, not scanned.'] : []);
  });
});

function chunk(kind: string, content: Buffer): Buffer {
  const [length, check] = [Buffer.alloc(4), Buffer.alloc(4)];
  const named = Buffer.concat([Buffer.from(kind), content]);
  length.writeUInt32BE(content.length);
  check.writeUInt32BE(crc32(named));
  return Buffer.concat([length, named, check]);
}
/** Builds a greyscale PNG that declares the given size. */
function png(width: number, height: number, pixels: Buffer = Buffer.alloc(0)): Buffer {
  const head = Buffer.alloc(13);
  head.writeUInt32BE(width, 0);
  head.writeUInt32BE(height, 4);
  head[8] = 8;
  const data = chunk('IDAT', deflateSync(pixels));
  const mark = Buffer.from([0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]);
  return Buffer.concat([mark, chunk('IHDR', head), data, chunk('IEND', Buffer.alloc(0))]);
}
const zeros = (MiB: number): Buffer => Buffer.alloc(MiB * 1_024 * 1_024);
const scanned = (image: string, pages = 1): Buffer =>
  pdfOf([
    '<< /Type /Catalog /Pages 2 0 R >>',
    `<< /Type /Pages /Kids [${'3 0 R '.repeat(pages)}] /Count ${pages} >>`,
    '<< /Type /Page /Parent 2 0 R /MediaBox [0 0 600 800] /Resources << /XObject << /I 5 0 R >> >> /Contents 4 0 R >>',
    '<< /Length 5 >>\nstream\n/I Do\nendstream',
    image,
  ]);
const image = (width: number, height: number, filter: string, data: string): string =>
  `<< /Type /XObject /Subtype /Image /Width ${width} /Height ${height} /ColorSpace /DeviceGray /BitsPerComponent 8 /Filter /${filter} /Length ${data.length} >>\nstream\n${data}\nendstream`;

const HOSTILE: Readonly<Record<string, () => Promise<Buffer> | Buffer>> = {
  'large.png': () => png(30_000, 30_000, zeros(200)),
  'larger-than-numbers.png': () => png(0x7fff_ffff, 0x7fff_ffff),
  'nothing.png': () => png(0, 0),
  'bare.png': () => png(600, 400),
  'long.png': () => png(1, 2_000_000, zeros(4)),
  'noise.png': () =>
    png(
      1_500,
      1_500,
      Buffer.from(
        Array.from({ length: 1_501 * 1_500 }, (_, at) =>
          at % 1_501 === 0 ? 0 : (at * at * 7_919) % 251,
        ),
      ),
    ),
  'cut.jpg': async () => (await fixture('photo.jpg')).subarray(0, 9_000),
  'twisted.jpg': async () =>
    (await fixture('photo.jpg')).map((byte, at) =>
      at % 997 === 500 ? byte ^ 0x55 : byte,
    ) as Buffer,
  'head.webp': () =>
    Buffer.from('RIFF\xff\xff\xff\xffWEBPVP8L\xff\xff\xff\x7f\x2f\xff\xff\xff\xff', 'latin1'),
  'large.pdf': () =>
    scanned(image(60_000, 60_000, 'FlateDecode', deflateSync(zeros(100)).toString('latin1'))),
  'lying.pdf': () => scanned(image(2_000_000_000, 2_000_000_000, 'DCTDecode', 'x')),
  'jbig2.pdf': () =>
    scanned(image(1_000, 1_000, 'JBIG2Decode', '\x00\x00\x00\x00\x30\x00\x01'.repeat(1_000))),
  'jpx.pdf': () => scanned(image(1_000, 1_000, 'JPXDecode', '\xff\x4f\xff\x51'.repeat(1_000))),
  'fax.pdf': () =>
    scanned(
      `<< /Type /XObject /Subtype /Image /Width 20000 /Height 20000 /ColorSpace /DeviceGray /BitsPerComponent 1 /Filter /CCITTFaxDecode /DecodeParms << /K -1 /Columns 20000 /Rows 20000 >> /Length 4 >>\nstream\n\xff\xff\xff\xff\nendstream`,
    ),
  'text.png': () => Buffer.from('I am a text'),
};
const EXPECTED_CODES = /^SKILL_(THREW|CPU_EXCEEDED|HEAP_EXCEEDED)$/;

it.each(Object.keys(HOSTILE))(
  '%s yields text or a typed error, and the next image is read',
  async (name) => {
    const letter = await fixture('letter.png');
    const read = await parse(name, (await HOSTILE[name]?.()) ?? Buffer.alloc(0));
    if (typeof read === 'string') expect(read).toMatch(EXPECTED_CODES);
    expect(await parse('letter.png', letter)).toMatchObject({ confidence: 94 });
  },
);

it('distinguishes a resource limit from a corrupt file', async () => {
  expect(await parse('fax.pdf', (await HOSTILE['fax.pdf']?.()) ?? Buffer.alloc(0))).toBe(
    'SKILL_HEAP_EXCEEDED',
  );
});

it('reads ten pages per call and reports how to continue', async () => {
  const white = image(
    200,
    200,
    'FlateDecode',
    deflateSync(Buffer.alloc(40_000, 255)).toString('latin1'),
  );
  const read = (await parse('long.pdf', scanned(white, 14))) as Read;
  expect(read).toMatchObject({ lacks: expect.stringContaining('{ "page": 11 }') });
  expect(read.pages).toHaveLength(10);
});
