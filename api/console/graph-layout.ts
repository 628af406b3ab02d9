/** Lays out a plan's dependency graph from left to right. The console and `--picture` both draw from it, so it imports nothing. */

interface GraphStep {
  readonly id: string;
  readonly needs: readonly string[];
}

/** In pixels. */
interface GraphGeometry {
  readonly boxWidth: number;
  readonly boxHeight: number;
  readonly columnGap: number;
  readonly rowGap: number;
  /** The top left corner of the first box. */
  readonly origin: Point;
  /** The space left between the end of an edge and its box, for an arrowhead. */
  readonly arrowGap: number;
}

interface Point {
  readonly x: number;
  readonly y: number;
}

interface GraphLayout {
  /** The size of the drawing, measured from the origin. */
  readonly width: number;
  readonly height: number;
  /** Returns the top left corner of a step's box. */
  readonly positionOf: (id: string) => Point;
  /** SVG path data, one string for each edge. */
  readonly edges: readonly string[];
}

/** Places every step to the right of its dependencies, and routes edges between the boxes. The steps may come in any order. */
export function layOutGraph(steps: readonly GraphStep[], geometry: GraphGeometry): GraphLayout {
  const { boxWidth, boxHeight, columnGap, rowGap, origin, arrowGap } = geometry;
  const columns = assignColumns(steps);
  const needs = new Map(steps.map((step) => [step.id, new Set(step.needs)]));
  const routes = steps.flatMap(({ id }) =>
    directNeeds(id, needs).flatMap((need) => routeEdge(need, id, columns)),
  );
  const rows = assignRows(steps, routes, columns);
  const positionOf = (name: string): Point => ({
    x: origin.x + columnOf(name, columns) * (boxWidth + columnGap),
    y: origin.y + (rows.get(name) ?? 0) * (boxHeight + rowGap),
  });
  const edges = routes.map((route) => {
    const segments = route.slice(1).map((name, index) => {
      const [from, to] = [positionOf(route[index] ?? ''), positionOf(name)];
      const isLast = index === route.length - 2;
      const [x1, y1] = [from.x + boxWidth, from.y + boxHeight / 2];
      const [x2, y2] = [to.x - (isLast ? arrowGap : 0), to.y + boxHeight / 2];
      const bend = columnGap / 2;
      const across = isLast ? '' : ` L${to.x + boxWidth} ${y2}`;
      return `C${x1 + bend} ${y1} ${x2 - bend} ${y2} ${x2} ${y2}${across}`;
    });
    const start = positionOf(route[0] ?? '');
    return `M${start.x + boxWidth} ${start.y + boxHeight / 2} ${segments.join(' ')}`;
  });
  return {
    width: Math.max(...columns.values()) * (boxWidth + columnGap) + boxWidth,
    height: Math.max(...rows.values()) * (boxHeight + rowGap) + boxHeight,
    positionOf,
    edges,
  };
}

/** A step's column is the length of the longest dependency chain that leads to it. */
function assignColumns(steps: readonly GraphStep[]): ReadonlyMap<string, number> {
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

/** Gives an edge a waypoint in each column that it crosses. A waypoint takes a row of its own, so no edge passes through a box. */
function routeEdge(
  need: string,
  id: string,
  columns: ReadonlyMap<string, number>,
): readonly (readonly string[])[] {
  const [from, to] = [columns.get(need), columns.get(id)];
  if (from === undefined || to === undefined) return [];
  const waypoints = Array.from(
    { length: Math.max(0, to - from - 1) },
    (_, index) => `${from + 1 + index} ${need} ${id}`,
  );
  return [[need, ...waypoints, id]];
}

/** A waypoint's name starts with its column. It cannot clash with a step ID, which has no spaces. */
const columnOf = (name: string, columns: ReadonlyMap<string, number>): number =>
  columns.get(name) ?? Number(name.split(' ', 1)[0]);

/** Puts each step and waypoint in the free row nearest to the mean row of its predecessors. */
function assignRows(
  steps: readonly GraphStep[],
  routes: readonly (readonly string[])[],
  columns: ReadonlyMap<string, number>,
): ReadonlyMap<string, number> {
  const predecessors = new Map<string, string[]>();
  for (const route of routes)
    for (const [index, name] of route.slice(1).entries())
      predecessors.set(name, [...(predecessors.get(name) ?? []), route[index] ?? '']);
  const names = [...new Set([...steps.map(({ id }) => id), ...routes.flat()])];
  const rows = new Map<string, number>();
  const idealRow = (name: string): number => {
    const from = predecessors.get(name) ?? [];
    return from.reduce((sum, each) => sum + (rows.get(each) ?? 0), 0) / Math.max(1, from.length);
  };
  for (let column = 0; column <= Math.max(...columns.values()); column++) {
    const inColumn = names.filter((name) => columnOf(name, columns) === column);
    const sorted = column === 0 ? inColumn : inColumn.toSorted((a, b) => idealRow(a) - idealRow(b));
    let firstFree = 0;
    for (const name of sorted) {
      const row = Math.max(firstFree, Math.floor(idealRow(name)));
      rows.set(name, row);
      firstFree = row + 1;
    }
  }
  return rows;
}

/** Returns a step's dependencies, without those that another of its dependencies already needs. */
function directNeeds(
  id: string,
  needs: ReadonlyMap<string, ReadonlySet<string>>,
): readonly string[] {
  const own = needs.get(id) ?? new Set();
  const implied = new Set([...own].flatMap((need) => [...(needs.get(need) ?? [])]));
  return [...own].filter((need) => !implied.has(need));
}
