/** Today's entry points export every value and type of every release, and accept every option that its types allowed. */
import { describe, expect, it } from 'vitest';
import { type OptionCheck, unknownOption } from '../../../contracts/index.ts';
import { RELEASES, readBaseline } from '../../../dev/compatibility/baselines.ts';
import { readTypes } from '../../../dev/compatibility/surface.ts';
import { typeBreaks } from '../../../dev/compatibility/type-breaks.ts';
import type { ObjectShape, TypeGraph, TypeRef } from '../../../dev/compatibility/type-graph.ts';
import { START_GROUP_OPTIONS } from '../../../ops/groups/group-options.ts';
import { START_NODE_OPTIONS } from '../../../runtime/node-option-names.ts';
import { ROOT } from '../../support/sources.ts';
import { withoutAccepted } from '../../unit/compatibility/accepted-differences.ts';

const now = await readTypes(ROOT);
const shapeOf = (graph: TypeGraph, ref: TypeRef = '') => graph.nodes[Number(ref.slice(1) || -1)];

/** Yields one value per option of a type, including nested options, with only that option set. */
function* samplesOf(graph: TypeGraph, ref: TypeRef | undefined, depth = 5): Generator<unknown> {
  const shape = ref?.startsWith('#') && depth > 0 ? shapeOf(graph, ref) : undefined;
  yield true;
  if (shape?.kind === 'union')
    for (const each of shape.members) yield* samplesOf(graph, each, depth);
  if (shape?.kind === 'library' && shape.name === 'Array')
    for (const item of samplesOf(graph, shape.of[0], depth)) yield [item];
  if (shape?.kind !== 'object') return;
  const members = { ...shape.properties, ...(shape.index ? { anyName: shape.index } : {}) };
  for (const [name, inner] of Object.entries(members))
    for (const value of samplesOf(graph, inner, depth - 1)) yield { [name]: value };
}

describe.each(RELEASES)('release %s', (release) => {
  it('keeps its exported values and types', () => {
    expect(withoutAccepted(release, typeBreaks(readBaseline(release).types, now))).toEqual([]);
  });

  it.each<[string, OptionCheck]>([
    ['NodeOptions', START_NODE_OPTIONS],
    ['StartGroupOptions', START_GROUP_OPTIONS],
  ])('has no member of %s that is rejected as unknown', (name, check) => {
    const { types } = readBaseline(release);
    const samples = [...samplesOf(types, types.exports[`skein type ${name}`])];
    expect(samples.length).toBeGreaterThan(30);
    expect(
      samples.flatMap((each) => unknownOption(name, check, each)?.error.message ?? []),
    ).toEqual([]);
  });
});

describe('a planted break is found', () => {
  const { types: before } = readBaseline('7ea7b46b');
  function breaksAfter(exported: string, change: (shape: ObjectShape) => Partial<ObjectShape>) {
    const target = shapeOf(now, now.exports[exported]) as ObjectShape;
    const nodes = now.nodes.map((each) =>
      each === target ? { ...target, ...change(target) } : each,
    );
    // Only a function's signature shows whether a type is an input or an output.
    const compared = [exported, 'skein value startNode'];
    const exports = Object.fromEntries(compared.map((name) => [name, before.exports[name] ?? '']));
    return typeBreaks({ ...before, exports }, { ...now, nodes });
  }
  const without = (name: string) => (shape: ObjectShape) => {
    const { [name]: _, ...properties } = shape.properties;
    return { properties };
  };
  const withMember = (name: string, type: TypeRef) => (shape: ObjectShape) => ({
    properties: { ...shape.properties, [name]: type },
  });
  const withCall = (change: object) => (shape: ObjectShape) => ({
    calls: shape.calls?.map((call) => ({ ...call, ...change })),
  });

  it.each([
    ['.requireSigned was removed', 'skein type NodeOptions', without('requireSigned')],
    ['.region is now required', 'skein type NodeOptions', withMember('region', 'string')],
    ['.threads can no longer be number', 'skein type NodeOptions', withMember('threads', 'string')],
    ['.execute was removed', 'skein type SkeinNode', without('execute')],
    ['.id was string and is number', 'skein type SkeinNode', withMember('id', 'number')],
    ['.fork was removed', 'skein/client type SkeinClient', without('fork')],
    ['.kv was removed', 'skein/skill type SkillContext', without('kv')],
    ['needs 1 arguments, not 0', 'skein/testing value testSystem', withCall({ required: 1 })],
    ['plan(0) was removed', 'skein/plan value plan', withCall({ parameters: [] })],
  ])('%s', (expected, exported, change) => {
    expect(breaksAfter(exported, change)).toContainEqual(expect.stringContaining(expected));
  });

  it('behind a type that checks declarations', () => {
    const { types } = readBaseline('454d930a');
    const { properties } = shapeOf(
      now,
      now.exports['skein/workflow type WorkflowContext'],
    ) as ObjectShape;
    const nodes = now.nodes.map((each) =>
      each.kind === 'object' &&
      Object.keys(each.properties).join() === Object.keys(properties).join()
        ? { ...each, ...without('sleep')(each) }
        : each,
    );
    const exports = {
      'skein/workflow value workflow': types.exports['skein/workflow value workflow'],
    };
    expect(typeBreaks({ ...types, exports }, { ...now, nodes })).toContainEqual(
      expect.stringContaining('workflow(1)(0).sleep was removed'),
    );
  });

  it('for an export that is removed', () => {
    const { 'skein value equalNodes': _, ...exports } = now.exports;
    expect(typeBreaks(before, { ...now, exports })).toEqual([
      'skein value equalNodes is not exported',
    ]);
  });
});
