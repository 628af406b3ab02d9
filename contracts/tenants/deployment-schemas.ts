/** The schemas of requests about deployments. */
import Type from 'typebox';
import { LIMITS } from '../limits.ts';
import { closed } from '../validation/check.ts';
import { DEPLOYMENT_NAME, DEPLOYMENT_PART_LENGTH, DEPLOYMENT_VERSION } from './deployment.ts';

/** Base64 makes the largest upload a third longer. */
const PARTS_MAX = Math.ceil((LIMITS.deploymentBytes * 4) / 3 / DEPLOYMENT_PART_LENGTH);

/** The schema of `NAME@VERSION` in the start of a run. */
export const DeploymentIdSchema = Type.String({
  pattern: `^${DEPLOYMENT_NAME}@${DEPLOYMENT_VERSION}$`,
  takes: 'NAME@VERSION of a deployment',
  description: 'Takes the workflow from this `NAME@VERSION` instead of the current version.',
});

/** The schema of an upload. */
export const DeployRequestSchema = Type.Object(
  {
    name: Type.String({
      pattern: `^${DEPLOYMENT_NAME}$`,
      takes: 'up to 50 letters, digits and ". _ -"',
      examples: ['shop'],
    }),
    files: Type.Optional(
      Type.Record(Type.String(), Type.String(), {
        minProperties: 1,
        maxProperties: 200,
        description:
          'Source text by path, which the node builds. It replaces `version` and `code`.',
      }),
    ),
    version: Type.Optional(
      Type.String({ pattern: `^${DEPLOYMENT_VERSION}$`, examples: ['3f9c2a71be04'] }),
    ),
    keepsCurrent: Type.Optional(
      Type.Boolean({
        description:
          'Sent by a replica, which overrules no pin, ramp or withdrawal. With true, a deleted version is restored as the oldest one.',
      }),
    ),
    share: Type.Optional(
      Type.Number({
        minimum: 0,
        maximum: 1,
        takes: 'a number from 0 to 1',
        description:
          'Gives the version this share of new runs, events and actor keys instead of making it current.',
        examples: [0.1],
      }),
    ),
    withdraws: Type.Optional(
      Type.Boolean({
        description:
          'Takes all new work from a stored version. If it is current, the previous one returns.',
      }),
    ),
    isLocked: Type.Optional(
      Type.Boolean({
        description:
          'Locks the deployment with this upload, so that only an admin key can change it or read its files. It needs an admin key.',
      }),
    ),
    reuseContext: Type.Optional(
      Type.Boolean({
        description:
          'Builds `files` so that the runs of its workflows share a frozen context. A version that is already built must have this setting.',
      }),
    ),
    dryRun: Type.Optional(
      Type.Boolean({ description: 'Reports the impact, and neither stores nor changes anything.' }),
    ),
    code: Type.Optional(
      Type.String({
        maxLength: LIMITS.deploymentBytes,
        description:
          'As in the file of `skein workflows pack`. A stored version needs none, which is how to promote it or to roll back.',
      }),
    ),
    part: Type.Optional(
      Type.Object(
        {
          hash: Type.String({
            pattern: '^[0-9a-f]{64}$',
            description: 'The SHA-256 of the joined texts.',
            examples: ['0'.repeat(64)],
          }),
          count: Type.Integer({ minimum: 1, maximum: PARTS_MAX }),
          index: Type.Integer({ minimum: 0 }),
          text: Type.String({ maxLength: DEPLOYMENT_PART_LENGTH, pattern: '^[A-Za-z0-9+/=]*$' }),
        },
        {
          ...closed,
          description:
            'For a proxy that limits bodies: a piece of the base64 of the JSON `{ code }` or `{ files }`. Every part but the last is answered with DEPLOYMENT_NOT_FOUND.',
        },
      ),
    ),
  },
  closed,
);

/** What the parts of an upload contain together. */
export const DeployContentSchema = Type.Object(
  { code: DeployRequestSchema.properties.code, files: DeployRequestSchema.properties.files },
  closed,
);
