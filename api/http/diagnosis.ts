/** The fields with which the HTTP API explains failures. They are optional, because an older gateway sends none. */
import Type from 'typebox';
import {
  closed,
  GROUPINGS,
  type KnownFailure,
  PLAYBOOK,
  RETRY_ADVICE,
} from '../../contracts/index.ts';

const text = Type.String();

const KnownFailureSchema = Type.Object(
  {
    id: Type.String({ description: 'An entry of docs/reference/failures.md.' }),
    cause: text,
    retry: Type.Unsafe<KnownFailure['retry']>({
      type: 'string',
      enum: Object.keys(RETRY_ADVICE),
      description: 'Whether the same request can succeed if nothing is changed.',
    }),
    next: Type.String({ description: 'What to do.' }),
  },
  closed,
);

export const DIAGNOSIS_FIELDS = {
  triage: Type.Optional(
    Type.Union([text, Type.Null()], {
      description: `The triage label: ${Object.keys(PLAYBOOK).join(', ')}.`,
    }),
  ),
  known: Type.Optional(
    Type.Union([KnownFailureSchema, Type.Null()], {
      description: 'Null unless the catalog of known failures has this one.',
    }),
  ),
};

export const WordingsSchema = Type.Optional(
  Type.Array(text, { description: 'Up to three other messages of these failures.' }),
);

export const GroupBySchema = Type.Optional(
  Type.Enum([...GROUPINGS], {
    description:
      '`message`, the default, groups messages that differ only in numbers, IDs and quoted text. `likeness` also groups other wordings of one cause.',
  }),
);
