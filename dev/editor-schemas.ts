/** The JSON Schemas in `schemas/`, with which editors complete and check the files that users write. */
import { FaultPlanSchema } from '../chaos/plans/fault-plan.ts';
import { TermsSchema } from '../contracts/config/terms-file.ts';
import {
  AgentProfileSchema,
  CeilingSchema,
  EffectsFileSchema,
  ManifestSchema,
  PlanSchema,
  SchedulesFileSchema,
  withoutPrivateKeywords,
} from '../contracts/schemas.ts';
import { CohortsSchema } from '../features/cohorts/cohorts.ts';
import { PeersSchema } from '../features/federation/peers-file.ts';
import { ClusterFileSchema } from '../ops/groups/cluster-file.ts';
import { FailureRulesSchema } from '../runs/engine/calls/failure-rules.ts';
import { TenantsSchema } from '../runtime/config-files/tenants-file.ts';
import { ApproversSchema } from '../sandbox/policy/approval-settings.ts';
import { SecretsSchema } from '../sandbox/secrets/secret.ts';
import { TrustedSignersSchema } from '../skills/signing/trusted-signers.ts';

type Source = readonly [schema: object, title: string, description: string];

/** Each entry becomes `schemas/NAME.json`. */
export const FILE_FORMATS: Readonly<Record<string, Source>> = {
  plan: [PlanSchema, 'plan', 'A declarative workflow: a graph of steps that call skills.'],
  'skill-manifest': [ManifestSchema, 'skill manifest', 'The skill.json of a skill or an actor.'],
  'agent-profile': [
    AgentProfileSchema,
    'agent profile',
    'The planner, memory and limits of a goal.',
  ],
  cluster: [ClusterFileSchema, 'cluster', 'The settings and node groups of `skein up -f`.'],
  schedules: [SchedulesFileSchema, 'schedules', 'Cron schedules that start runs, by name.'],
  tenants: [TenantsSchema, 'tenants', 'The quotas and limits of each tenant.'],
  limits: [CeilingSchema, 'limits', 'The limits that no run may exceed, for `--policy`.'],
  approvers: [ApproversSchema, 'approvers', 'The keys that may approve held actions.'],
  effects: [EffectsFileSchema, 'effects', 'The notification channels and models of a node.'],
  secrets: [SecretsSchema, 'secrets', 'The secrets that skills use, by name.'],
  'trusted-signers': [TrustedSignersSchema, 'signers', 'The keys trusted to sign skill packages.'],
  'failure-rules': [FailureRulesSchema, 'failure rules', 'What follows when a call fails.'],
  terms: [TermsSchema, 'terms', 'Spot-check rates, prices and stakes for delegated calls.'],
  peers: [PeersSchema, 'peers', 'The peer clusters, and the skills that are offered to them.'],
  cohorts: [CohortsSchema, 'cohorts', 'The stages in which nodes are admitted to a cluster.'],
  'fault-plan': [FaultPlanSchema, 'fault plan', 'The faults of a chaos experiment or simulation.'],
};

/** More editors support draft 7 than 2020-12, and the schemas use nothing in which they differ. */
const DIALECT = 'http://json-schema.org/draft-07/schema#';
const SCHEMA_KEY = { type: 'string', description: 'The JSON Schema of this file, for editors.' };

function editorSchema(name: string, [source, title, description]: Source): object {
  const { properties, ...rest } = withoutPrivateKeywords(source) as { properties?: object };
  const head = {
    $schema: DIALECT,
    $id: `https://skein.dev/schemas/${name}.json`,
    title: `Skein ${title}`,
    description,
  };
  // The first `head` decides the order of the keys, and the second their values.
  return { ...head, ...rest, ...head, properties: { ...properties, $schema: SCHEMA_KEY } };
}

/** Returns the text of each file, by its path in the package. */
export const editorSchemaFiles = (): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(FILE_FORMATS).map(([name, source]) => [
      `schemas/${name}.json`,
      `${JSON.stringify(editorSchema(name, source), null, 2)}\n`,
    ]),
  );
