/**
 * Compares the exported types of a release with today's. Assignability is not enough for that: the compiler accepts an options type that
 * has lost an optional member, which is exactly how an option comes to be ignored.
 */
import type { CallShape, ObjectShape, TypeGraph, TypeRef, TypeShape } from './type-graph.ts';

/** Whether a program passes a value to Skein or receives it. */
type Direction = 'passed' | 'received';

interface Break {
  /** The path from the compared type to the break, such as `(0).cluster.name`. */
  readonly path: string;
  readonly what: string;
  /** One changed type is reachable in many ways, and is reported once. */
  readonly id: string;
}
type Breaks = readonly Break[];

const opposite = (direction: Direction): Direction =>
  direction === 'passed' ? 'received' : 'passed';

/** One line for each thing that a program could write against `before` and cannot write against `now`. */
export function typeBreaks(before: TypeGraph, now: TypeGraph): readonly string[] {
  const comparison = new Comparison(before, now);
  const breaks = Object.entries(before.exports).flatMap(([name, old]) => {
    const current = now.exports[name];
    if (current === undefined) return [{ path: name, what: 'is not exported', id: name }];
    // A type's name does not tell its direction. The functions that use it are compared in the real one.
    const directions: readonly Direction[] = name.includes(' type ')
      ? ['received', 'passed']
      : ['received'];
    return below(name, fewest(directions.map((each) => comparison.compare(old, current, each))));
  });
  return distinct(breaks).map(({ path, what }) => `${path} ${what}`);
}

class Comparison {
  readonly #before: TypeGraph;
  readonly #now: TypeGraph;
  readonly #known = new Map<string, Breaks>();

  constructor(before: TypeGraph, now: TypeGraph) {
    this.#before = before;
    this.#now = now;
  }

  compare(old: TypeRef, current: TypeRef, direction: Direction): Breaks {
    const key = `${old} ${current} ${direction}`;
    const known = this.#known.get(key);
    if (known) return known;
    // A recursive type meets itself here. Its breaks are reported by the comparison that is under way.
    this.#known.set(key, []);
    const found = this.#compareAnew(old, current, direction);
    // A break gets its identity from the nearest object type around it.
    const isObject = shapeIn(this.#before, old)?.kind === 'object';
    const breaks = distinct(
      found.map((each) =>
        each.id === '' && isObject ? { ...each, id: `${old}${each.path} ${each.what}` } : each,
      ),
    );
    this.#known.set(key, breaks);
    return breaks;
  }

  #compareAnew(old: TypeRef, current: TypeRef, direction: Direction): Breaks {
    if (old.startsWith('generic') && current.startsWith('generic')) {
      const [was, is] = [plainOf(old), plainOf(current)];
      return was && is ? this.compare(was, is, direction) : [];
    }
    const plain = plainOf(current);
    if (plain) return this.compare(old, plain, direction);
    const [source, target] = direction === 'passed' ? [old, current] : [current, old];
    if (target === 'unknown' || target === 'void' || source === 'never') return [];
    const [was, is] = [shapeIn(this.#before, old), shapeIn(this.#now, current)];
    if (was?.kind === 'union' || is?.kind === 'union') return this.#unions(old, current, direction);
    if (was?.kind === 'object' && is?.kind === 'object')
      return this.#objects(was, is, was.isClass ? 'received' : direction);
    if (was?.kind === 'library' && is?.kind === 'library' && was.name === is.name)
      return was.of.flatMap((each, at) =>
        below(`<${at}>`, this.compare(each, is.of[at] ?? 'undefined', direction)),
      );
    const isLeafFit = !was && !is && (source === target || primitiveOf(source) === target);
    const isObjectFit = target === 'object' && source.startsWith('#');
    if (isLeafFit || isObjectFit) return [];
    return [broken(`was ${describe(old, was)} and is ${describe(current, is)}`)];
  }

  /** Every old alternative must remain. A received union may gain alternatives, as error codes do, but not null or undefined. */
  #unions(old: TypeRef, current: TypeRef, direction: Direction): Breaks {
    const [were, are] = [membersIn(this.#before, old), membersIn(this.#now, current)];
    if (direction === 'received' && were.length === 1)
      return are.flatMap((each) => this.compare(old, each, direction));
    const isReceived = direction === 'received';
    const candidates = are.flatMap((each) => {
      const plain = plainOf(each);
      return plain ? [each, ...membersIn(this.#now, plain)] : [each];
    });
    if (!isReceived && candidates.includes('unknown')) return [];
    const lost = were
      .filter((each) => !(isReceived && EMPTY.includes(each)))
      .flatMap((each) => this.#alternative(each, candidates, direction));
    const gained = isReceived
      ? EMPTY.filter((each) => are.includes(each) && !were.includes(each))
      : [];
    return [...lost, ...gained.map((each) => broken(`may now be ${each}`))];
  }

  #alternative(old: TypeRef, candidates: readonly TypeRef[], direction: Direction): Breaks {
    const was = shapeIn(this.#before, old);
    const alike = candidates.filter((each) => {
      const is = shapeIn(this.#now, each);
      return was ? is?.kind === was.kind && haveSameTag(was, is) : !is;
    });
    // Most alternatives are unchanged, so the one with the same members is tried first.
    const isTwin = (each: TypeRef): boolean => namesIn(shapeIn(this.#now, each)) === namesIn(was);
    const fits = (each: TypeRef): boolean => this.compare(old, each, direction).length === 0;
    if (alike.some((each) => isTwin(each) && fits(each)) || alike.some(fits)) return [];
    const breaks = alike.map((each) => this.compare(old, each, direction));
    return was && alike.length > 0
      ? fewest(breaks)
      : [broken(`can no longer be ${describe(old, was)}`)];
  }

  #objects(was: ObjectShape, is: ObjectShape, direction: Direction): Breaks {
    const wasRequired = (name: string): boolean =>
      Object.hasOwn(was.properties, name) && !was.optional?.includes(name);
    const properties = Object.entries(was.properties).flatMap(([name, old]) => {
      const current = Object.hasOwn(is.properties, name) ? is.properties[name] : undefined;
      if (current === undefined) return [broken('was removed', `.${name}`)];
      return below(`.${name}`, this.compare(old, current, direction));
    });
    const demanded = Object.keys(is.properties)
      .filter(
        (name) => direction === 'passed' && !is.optional?.includes(name) && !wasRequired(name),
      )
      .map((name) => broken('is now required', `.${name}`));
    const index = was.index ? this.compare(was.index, is.index ?? 'undefined', direction) : [];
    return [
      ...properties,
      ...demanded,
      ...below('[key]', index),
      ...this.#overloads(was.calls, is.calls, direction),
      ...this.#overloads(was.constructors, is.constructors, direction),
    ];
  }

  #overloads(
    were: readonly CallShape[] = [],
    are: readonly CallShape[] = [],
    direction: Direction,
  ): Breaks {
    if (were.length > 0 && are.length === 0) return [broken('can no longer be called')];
    return were.flatMap((was) => fewest(are.map((is) => this.#call(was, is, direction))));
  }

  #call(was: CallShape, is: CallShape, direction: Direction): Breaks {
    const parameters = was.parameters.flatMap((old, at) => {
      const current = is.parameters[at];
      if (current === undefined) return [broken('was removed', `(${at})`)];
      return below(`(${at})`, this.compare(old, current, opposite(direction)));
    });
    const needsMore = direction === 'received' && is.required > was.required;
    return [
      ...parameters,
      ...(needsMore ? [broken(`needs ${is.required} arguments, not ${was.required}`)] : []),
      ...below('()', this.compare(was.returns, is.returns, direction)),
    ];
  }
}

const EMPTY: readonly TypeRef[] = ['undefined', 'null'];

/** The plain type for which a generic one stands in, if it has one. */
const plainOf = (ref: TypeRef): TypeRef | undefined => /^generic (.+)/.exec(ref)?.[1];

const shapeIn = (graph: TypeGraph, ref: TypeRef): TypeShape | undefined =>
  ref.startsWith('#') ? graph.nodes[Number(ref.slice(1))] : undefined;

const namesIn = (shape: TypeShape | undefined): string =>
  shape?.kind === 'object' ? Object.keys(shape.properties).join() : '';

function membersIn(graph: TypeGraph, ref: TypeRef): readonly TypeRef[] {
  const shape = shapeIn(graph, ref);
  return shape?.kind === 'union' ? shape.members : [ref];
}

/** The type of a literal; undefined for what is not a literal. */
function primitiveOf(ref: TypeRef): TypeRef | undefined {
  if (ref.startsWith('"')) return 'string';
  if (/^-?\d/.test(ref)) return 'number';
  return ref === 'true' || ref === 'false' ? 'boolean' : undefined;
}

/** The members with a literal type, which tell the alternatives of a tagged union apart. */
const tagsOf = (shape: TypeShape): readonly (readonly [string, TypeRef])[] =>
  shape.kind === 'object'
    ? Object.entries(shape.properties).filter(([, ref]) => primitiveOf(ref) !== undefined)
    : [];

function haveSameTag(was: TypeShape, is: TypeShape): boolean {
  const tags = new Map(tagsOf(is));
  return tagsOf(was).every(([name, value]) => (tags.get(name) ?? value) === value);
}

function describe(ref: TypeRef, shape: TypeShape | undefined): string {
  if (!shape) return ref;
  if (shape.kind === 'library') return shape.name;
  const tags = tagsOf(shape).map(([name, value]) => `${name}: ${value}`);
  return tags.length > 0 ? `{ ${tags.join(', ')} }` : 'an object';
}

const broken = (what: string, path = ''): Break => ({ path, what, id: '' });

const below = (path: string, breaks: Breaks): Breaks =>
  breaks.map((each) => ({ ...each, path: `${path}${each.path}` }));

/** Keeps the shortest path to each break. */
function distinct(breaks: Breaks): Breaks {
  const byId = Map.groupBy(breaks, ({ id, path, what }) => id || `${path} ${what}`);
  return Array.from(byId.values(), (same) =>
    same.reduce((best, each) => (each.path.length < best.path.length ? each : best)),
  );
}

const fewest = (attempts: readonly Breaks[]): Breaks =>
  attempts.toSorted((one, other) => one.length - other.length)[0] ?? [];
