/** A plan or a run as a picture: a box for each step, an arrow from each that another waits for. */
import { writeFileSync } from 'node:fs';
import { layOutGraph } from '../../api/console/graph-layout.ts';
import { failure, type Result, reasonOf, success, xmlText } from '../../contracts/index.ts';

/** One step as it is drawn. */
export interface DrawnStep {
  readonly id: string;
  readonly needs: readonly string[];
  /** Beneath its name. */
  readonly about: string;
  readonly colour: keyof typeof COLOURS;
  /** It may not be done. */
  readonly isOpen?: boolean;
}

const COLOURS = {
  plain: ['#eef1f6', '#7a869a'],
  good: ['#e3f4e8', '#2f9e5b'],
  bad: ['#fbe6e4', '#d0453a'],
  busy: ['#e6effc', '#3574d4'],
  faint: ['#fafafa', '#b8bec8'],
} as const;
const [WIDE, HIGH, ACROSS, DOWN, EDGE, TITLE] = [200, 44, 60, 18, 20, 34];
const LETTERS = 29;

/** Each stands right of all that it waits for. Steps come after those that they need, or in any order. */
export function pictureOf(title: string, steps: readonly DrawnStep[]): string {
  const layout = layOutGraph(steps, {
    boxWidth: WIDE,
    boxHeight: HIGH,
    columnGap: ACROSS,
    rowGap: DOWN,
    origin: { x: EDGE, y: TITLE + EDGE },
    arrowGap: 6,
  });
  const width = layout.width + 2 * EDGE;
  const height = layout.height + TITLE + 2 * EDGE;
  const arrows = layout.edges.map(
    (path) => `<path d="${path}" fill="none" stroke="#9aa5b5" marker-end="url(#end)"/>`,
  );
  const boxes = steps.map(({ id, about, colour, isOpen }) => {
    const { x, y } = layout.positionOf(id);
    const [fill, line] = COLOURS[colour];
    const dashes = isOpen ? ' stroke-dasharray="5 3"' : '';
    return `<rect x="${x}" y="${y}" width="${WIDE}" height="${HIGH}" rx="6" fill="${fill}" stroke="${line}"${dashes}/>${words(x + 10, y + 18, id, 'font-weight="bold"')}${words(x + 10, y + 34, about, 'fill="#55606f"')}`;
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">`,
    '<defs><marker id="end" markerWidth="8" markerHeight="8" refX="2" refY="4" orient="auto"><path d="M0 0 L8 4 L0 8 z" fill="#9aa5b5"/></marker></defs>',
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    words(EDGE, 24, title, 'font-size="15" font-weight="bold"', 100),
    ...arrows,
    ...boxes,
    '</svg>',
  ].join('\n');
}

const words = (x: number, y: number, text: string, more: string, most = LETTERS): string => {
  const characters = [...text];
  const cut = characters.length > most ? `${characters.slice(0, most - 1).join('')}…` : text;
  return `<text x="${x}" y="${y}" ${more}>${xmlText(cut)}</text>`;
};

/** Failure: FILE_UNWRITABLE. */
export function drawTo(file: string, title: string, steps: readonly DrawnStep[]): Result<void> {
  try {
    writeFileSync(file, `${pictureOf(title, steps)}\n`);
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}
