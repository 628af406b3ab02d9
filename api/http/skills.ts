/** The HTTP API's list of skills. */

import Type from 'typebox';
import { closed, success } from '../../contracts/index.ts';
import type { RegistryReport } from '../../runtime/index.ts';
import { type Operation, operation } from './operation.ts';
import { skillsOf } from './tenant-runs.ts';

const PromotionSchema = Type.Object(
  {
    version: Type.String(),
    at: Type.String({ format: 'date-time' }),
    why: Type.String(),
    score: Type.Optional(
      Type.Object(
        {
          examples: Type.Integer(),
          correct: Type.Integer(),
          correctBefore: Type.Integer(),
          operators: Type.Optional(
            Type.Record(Type.String(), Type.Integer(), {
              description:
                "If workers scored the version: how many of its outputs each operator's workers confirmed.",
            }),
          ),
        },
        { ...closed, description: 'The results of this version and of the one that it replaced.' },
      ),
    ),
  },
  closed,
);

const SkillSchema = Type.Object(
  {
    name: Type.String(),
    version: Type.String(),
    description: Type.String(),
    signer: Type.Union([Type.String(), Type.Null()], {
      description: 'The trusted signer of the skill, if any.',
    }),
    promotions: Type.Optional(
      Type.Array(PromotionSchema, {
        description: 'The latest promotions and rollbacks, newest first. Absent if there are none.',
      }),
    ),
    capabilities: Type.Array(Type.String(), {
      description: 'The capabilities that the skill requests.',
    }),
    asks: Type.Unknown({
      description:
        "The requested capabilities with their terms, in the format of a plan's `grants`.",
    }),
    messages: Type.Array(
      Type.Object(
        { type: Type.String(), description: Type.String(), input: Type.Unknown() },
        closed,
      ),
      { description: 'The messages that its actors accept. Empty if the skill has no actors.' },
    ),
    input: Type.Unknown({ description: 'A JSON Schema.' }),
    output: Type.Unknown({ description: 'A JSON Schema.' }),
  },
  closed,
);

export const SKILL_OPERATIONS: readonly Operation[] = [
  operation('listSkills', {
    method: 'GET',
    path: '/v1/skills',
    role: 'reader',
    status: 200,
    summary: 'Lists the skills that the caller can run.',
    answer: Type.Object({ skills: Type.Array(SkillSchema) }, closed),
    handle: async (request) => {
      const found = await skillsOf(request);
      if (!found.ok) return found;
      const registry = await request.node.get<RegistryReport>('/v1/registry');
      const signerOf = (name: string, version: string): string | null => {
        const entries = registry.ok ? registry.value.entries : [];
        return (
          entries.find((each) => each.name === name && each.version === version)?.signer ?? null
        );
      };
      const lineages = registry.ok ? (registry.value.lineages ?? []) : [];
      const promotionsOf = (name: string) => {
        const promotions = lineages
          .find((each) => each.name === name)
          ?.latest.map(({ atMs, ...rest }) => ({ ...rest, at: new Date(atMs).toISOString() }));
        return promotions && { promotions };
      };
      const skills = found.value.map(({ name, version, description, ...of }) => ({
        signer: signerOf(name, version),
        ...promotionsOf(name),
        name,
        version,
        description,
        input: of.input,
        output: of.output ?? true,
        capabilities: Object.keys(of.capabilities ?? {}),
        asks: of.capabilities ?? {},
        messages: Object.entries(of.actor?.messages ?? {}).map(([type, message]) => ({
          type,
          description: message.description ?? '',
          input: message.input,
        })),
      }));
      return success({ skills });
    },
  }),
];
