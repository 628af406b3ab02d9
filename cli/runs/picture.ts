/** A plan or a run as a picture: a box for each step, an arrow from each that another waits for. */
import { writeFileSync } from 'node:fs';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';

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
  const columns = columnsOf(steps);
  const needs = new Map(steps.map((step) => [step.id, new Set(step.needs)]));
  const ways = steps.flatMap(({ id }) =>
    withoutDetours(id, needs).flatMap((need) => wayFrom(need, id, columns)),
  );
  const rows = rowsOf(steps, ways, columns);
  const placeOf = (name: string): { readonly x: number; readonly y: number } => ({
    x: EDGE + columnIn(name, columns) * (WIDE + ACROSS),
    y: TITLE + EDGE + (rows.get(name) ?? 0) * (HIGH + DOWN),
  });
  const width = 2 * EDGE + Math.max(...columns.values()) * (WIDE + ACROSS) + WIDE;
  const height = TITLE + 2 * EDGE + Math.max(...rows.values()) * (HIGH + DOWN) + HIGH;
  const arrows = ways.map((way) => {
    const path = way.slice(1).map((to, at) => {
      const [from, next] = [placeOf(way[at] ?? ''), placeOf(to)];
      const isEnd = at === way.length - 2;
      const [x1, y1] = [from.x + WIDE, from.y + HIGH / 2];
      const [x2, y2] = [next.x - (isEnd ? 6 : 0), next.y + HIGH / 2];
      const bend = ACROSS / 2;
      const across = isEnd ? '' : ` L${next.x + WIDE} ${y2}`;
      return `C${x1 + bend} ${y1} ${x2 - bend} ${y2} ${x2} ${y2}${across}`;
    });
    const start = placeOf(way[0] ?? '');
    return `<path d="M${start.x + WIDE} ${start.y + HIGH / 2} ${path.join(' ')}" fill="none" stroke="#9aa5b5" marker-end="url(#end)"/>`;
  });
  const boxes = steps.map(({ id, about, colour, isOpen }) => {
    const { x, y } = placeOf(id);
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

/** How many stand before each, one after the other. */
function columnsOf(steps: readonly DrawnStep[]): ReadonlyMap<string, number> {
  const columns = new Map(steps.map(({ id }) => [id, 0]));
  for (let isMoved = true, round = 0; isMoved && round <= steps.length; round++) {
    isMoved = false;
    for (const { id, needs } of steps) {
      const column = Math.max(0, ...needs.map((need) => (columns.get(need) ?? -1) + 1));
      if (column <= (columns.get(id) ?? 0)) continue;
      columns.set(id, column);
      isMoved = true;
    }
  }
  return columns;
}

/** An arrow, with a name for each column that it goes through: it has a row there that no step has. */
function wayFrom(
  need: string,
  id: string,
  columns: ReadonlyMap<string, number>,
): readonly (readonly string[])[] {
  const [from, to] = [columns.get(need), columns.get(id)];
  if (from === undefined || to === undefined) return [];
  const between = Array.from(
    { length: Math.max(0, to - from - 1) },
    (_, at) => `${from + 1 + at} ${need} ${id}`,
  );
  return [[need, ...between, id]];
}

/** Steps have no blanks in their names. */
const columnIn = (name: string, columns: ReadonlyMap<string, number>): number =>
  columns.get(name) ?? Number(name.split(' ', 1)[0]);

/** Each as near as there is room to what leads to it. */
function rowsOf(
  steps: readonly DrawnStep[],
  ways: readonly (readonly string[])[],
  columns: ReadonlyMap<string, number>,
): ReadonlyMap<string, number> {
  const before = new Map<string, string[]>();
  for (const way of ways)
    for (const [at, name] of way.slice(1).entries())
      before.set(name, [...(before.get(name) ?? []), way[at] ?? '']);
  const names = [...new Set([...steps.map(({ id }) => id), ...ways.flat()])];
  const rows = new Map<string, number>();
  const wish = (name: string): number => {
    const from = before.get(name) ?? [];
    return from.reduce((sum, each) => sum + (rows.get(each) ?? 0), 0) / Math.max(1, from.length);
  };
  for (let column = 0; column <= Math.max(...columns.values()); column++) {
    const here = names.filter((name) => columnIn(name, columns) === column);
    const sorted = column === 0 ? here : here.toSorted((one, other) => wish(one) - wish(other));
    let free = 0;
    for (const name of sorted) {
      const row = Math.max(free, Math.floor(wish(name)));
      rows.set(name, row);
      free = row + 1;
    }
  }
  return rows;
}

/** What a step waits for and nothing between them does. */
function withoutDetours(
  id: string,
  needs: ReadonlyMap<string, ReadonlySet<string>>,
): readonly string[] {
  const own = needs.get(id) ?? new Set();
  const beyond = new Set([...own].flatMap((need) => [...(needs.get(need) ?? [])]));
  return [...own].filter((need) => !beyond.has(need));
}

const words = (x: number, y: number, text: string, more: string, most = LETTERS): string => {
  const cut = text.length > most ? `${text.slice(0, most - 1)}…` : text;
  const safe = cut.replace(/[&<>"]/g, (each) => `&#${each.charCodeAt(0)};`);
  return `<text x="${x}" y="${y}" ${more}>${safe}</text>`;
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
