/** The schema of an agent profile, which adds a planner, a memory and a budget to a resource profile. */
import Type, { type Static } from 'typebox';
import { LIMITS } from '../limits.ts';
import { SPENDING } from '../runs/budget.ts';
import { ResourceSchema } from '../skills/manifest.ts';
import { closed } from '../validation/check.ts';
import { CeilingSchema, GrantSchema } from './resource-limits.ts';

const plannerName = Type.String({
  minLength: 1,
  maxLength: 64,
  description: '`rules`, `model`, `skill`, or a name in the library option `planners`.',
});

const PlannerChoiceSchema = Type.Object(
  {
    name: plannerName,
    model: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: 64,
        description: 'The model that the planner may call, by its name in the effects file.',
      }),
    ),
    maxTokens: Type.Optional(
      Type.Integer({
        minimum: 1,
        description: 'Maximum tokens in one reply of that model; default 4,000.',
      }),
    ),
    writes: Type.Optional(
      Type.Enum(['plan', 'code'], {
        description:
          'Whether the planner must write a plan or workflow code. By default the model planner writes a plan.',
      }),
    ),
    skill: Type.Optional(
      Type.String({
        pattern: '^[^./\\\\@]+(@[^/\\\\]+)?$',
        maxLength: 200,
        takes: 'the name of a registered skill; add a folder with `skein skills add`',
        description:
          'For the planner `skill`: the registered skill that plans, as `name` or `name@range`.',
      }),
    ),
  },
  closed,
);

/** The JSON Schema of an agent profile. Every resource profile is a valid agent profile. */
export const AgentProfileSchema = Type.Object(
  {
    name: CeilingSchema.properties.name,
    planner: Type.Optional(
      Type.Union([plannerName, PlannerChoiceSchema], {
        description: 'The planner, by name or with its options; default `rules`.',
      }),
    ),
    memory: Type.Optional(
      Type.Object(
        {
          agent: Type.String({
            minLength: 1,
            maxLength: 64,
            description: 'The agent that owns the memory.',
          }),
          backend: Type.Optional(
            Type.String({
              minLength: 1,
              maxLength: 200,
              description:
                'Where the agent’s facts are stored: `default`, `in-memory`, or a name in the node option `memoryBackends`.',
            }),
          ),
        },
        {
          ...closed,
          description: 'The agent memory that the planner is shown and that the run is granted.',
        },
      ),
    ),
    budget: Type.Optional(
      Type.Object(
        {
          wallMs: Type.Optional(
            Type.Integer({ minimum: 1, maximum: LIMITS.runWallMs, description: 'Elapsed time.' }),
          ),
          ...SPENDING,
        },
        { ...closed, description: 'What planning and the run may spend together.' },
      ),
    ),
    skills: CeilingSchema.properties.skills,
    guards: CeilingSchema.properties.guards,
    resources: Type.Optional(
      Type.Object(ResourceSchema.properties, {
        ...closed,
        description: 'Limits on each call of a skill.',
      }),
    ),
    grants: Type.Optional(
      Type.Object(GrantSchema.properties, {
        ...closed,
        description: 'The capabilities that the run of a goal is granted. It gets no others.',
      }),
    ),
  },
  { ...closed, $id: 'https://skein.dev/schemas/agent-profile.json', title: 'Skein agent profile' },
);

/** Selects the planner, the memory, the budget, the grants and the limits with which a goal is run. */
export type AgentProfile = Static<typeof AgentProfileSchema>;
