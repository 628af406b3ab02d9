/** Control routes for skills, tools and the registry. */
import { resolve } from 'node:path';
import Type from 'typebox';
import {
  LIMITS,
  type RemovalOptions,
  type RemovalResult,
  type Result,
  success,
} from '../../../contracts/index.ts';
import { CeilingSchema } from '../../../contracts/schemas.ts';
import { HALT_TEXT_MAX } from '../../../sandbox/index.ts';
import { isActorFile, loadSkillPackage, PromotionSchema } from '../../../skills/index.ts';
import { anyNode, everyNode, oneNode } from '../group-queries.ts';
import { closed, get, nodeRoute, post, type Route, text } from './route.ts';

const OptionalBy = { by: Type.Optional(text(HALT_TEXT_MAX)) };
const Package = closed({
  /** The contents of the package file. */
  package: Type.String({ maxLength: LIMITS.packageBytes }),
  allowOlder: Type.Optional(Type.Boolean()),
  ...OptionalBy,
});
const Version = { name: text(64), version: text(200) };
/** A null reason restores the version. */
const Yank = closed({ ...Version, reason: Type.Union([text(200), Type.Null()]), ...OptionalBy });

async function withImpact(
  change: (options: RemovalOptions) => Promise<Result<void>>,
): Promise<Result<RemovalResult>> {
  let impact: RemovalResult['impact'] = [];
  const changed = await change({
    onImpact: (found) => {
      impact = found;
    },
  });
  return changed.ok ? success({ impact }) : changed;
}

export const SKILL_ROUTES: readonly Route[] = [
  get('/v1/skills', {
    node: (node) => success(node.skills().map(({ manifest }) => manifest)),
    group: anyNode,
  }),
  get('/v1/tools', { node: (node) => success(node.publicTools()), group: anyNode }),
  post('/v1/tools', closed({ tenant: Type.String() }), {
    node: (node, { body }) => {
      const all = [...node.publicTools(), ...node.replicas.publicTools(body.tenant)];
      return success([...new Map(all.map((tool) => [tool.name, tool])).values()]);
    },
    group: oneNode,
  }),
  get('/v1/skills/:name', { node: (node, { name }) => node.describe(name), group: anyNode }),
  post('/v1/skills', closed({ folder: text(), ...OptionalBy }), {
    node: async (node, { body }) => {
      const skill = await (isActorFile(body.folder)
        ? node.describe(resolve(body.folder))
        : loadSkillPackage(body.folder));
      const added = skill.ok ? await node.register(skill.value, body) : skill;
      if (!added.ok) return added;
      const current = await node.describe(added.value.manifest.name);
      return success({
        ...added.value,
        defaultVersion: current.ok ? current.value.manifest.version : undefined,
      });
    },
    group: everyNode,
  }),
  post('/v1/contracts', closed({ skill: text(), profile: Type.Optional(CeilingSchema) }), {
    node: (node, { body: { skill, profile } }) =>
      node.resourceContract(skill, profile ? { profile } : {}),
    group: anyNode,
  }),

  get('/v1/registry', { node: (node) => success(node.registry()), group: anyNode }),
  post('/v1/packages', Package, {
    node: async (node, { body }) => {
      const { package: signed, allowOlder = false, by } = body;
      const published = await node.publish(signed, { allowOlder, by });
      if (!published.ok) return published;
      const { manifest, contentHash } = published.value;
      return success({ name: manifest.name, version: manifest.version, contentHash });
    },
    group: anyNode,
  }),
  post('/v1/removals', closed({ ...Version, ...OptionalBy }), {
    node: (node, { body }) =>
      withImpact((options) => node.remove(body.name, body.version, { ...body, ...options })),
    group: everyNode,
  }),
  post('/v1/yanks', Yank, {
    node: (node, { body }) =>
      withImpact((options) =>
        node.yank(body.name, body.version, body.reason ?? undefined, { ...options, by: body.by }),
      ),
    group: anyNode,
  }),

  nodeRoute('promotion', PromotionSchema, (node, promotion) => node.promote(promotion)),
  nodeRoute('promotion-refusal', closed({}), (node) => {
    node.countRefusedPromotion();
    return success(null);
  }),
];
