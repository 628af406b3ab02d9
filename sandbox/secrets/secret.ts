/** The format of a secret, in a secrets file and in the cluster's configuration. */
import Type, { type Static } from 'typebox';
import { checker, closed, failure, LIMITS, type Result, success } from '../../contracts/index.ts';

/** The pattern of a secret's name. */
export const SECRET_NAME = '^[a-z][a-z0-9_-]{0,63}$';
/**
 * A value must be valid in a header, and long enough that redaction does not match unrelated text.
 */
export const SECRET_VALUE = '^[\\u0021-\\u007e]([\\u0020-\\u007e]{6,4094})[\\u0021-\\u007e]$';
export const VALUE_FORMAT =
  '8 to 4,096 printable ASCII characters on one line, without spaces at the ends';

/** The nodes that a secret can be shared with. */
export const SECRET_SHARES = ['members', 'all', 'none'] as const;

/** The fields are stored as one of the hosts, and so must fit its length. */
const BODY_FIELDS_MAX = 4;

const SecretSchema = Type.Object(
  {
    value: Type.String({ pattern: SECRET_VALUE }),
    hosts: Type.Optional(
      Type.Array(Type.String({ minLength: 1, maxLength: 300 }), {
        maxItems: 50,
        description:
          'The exact `host` or `host:port` names that the secret may be sent to. Default: none.',
      }),
    ),
    skills: Type.Optional(
      Type.Array(Type.String({ minLength: 1, maxLength: 100 }), {
        maxItems: 100,
        description:
          'The skills that may use the secret; write `./name` for a skill run from a folder. Default: any skill that is granted it.',
      }),
    ),
    plain: Type.Optional(
      Type.Boolean({
        description: 'Allows the secret to be sent over plain http. Default: https only.',
      }),
    ),
    bodyFields: Type.Optional(
      Type.Array(
        Type.String({
          pattern: '^[!-~]{1,64}$',
          takes: 'the name of a field, such as client_secret',
        }),
        {
          maxItems: BODY_FIELDS_MAX,
          description:
            'The fields of a form or JSON body that may carry the secret, such as `client_secret` or `auth.password`. Default: only headers.',
        },
      ),
    ),
    share: Type.Optional(
      Type.Enum([...SECRET_SHARES], {
        description:
          'The other nodes that get the secret: `members` that joined with the join secret (default), `all` including guests, or `none`.',
      }),
    ),
  },
  closed,
);
export const SecretsSchema = Type.Record(Type.String({ pattern: SECRET_NAME }), SecretSchema, {
  ...closed,
  maxProperties: LIMITS.secrets,
});

/** A secret's value, and where it may be used. */
export interface Secret extends Omit<Static<typeof SecretSchema>, 'hosts' | 'bodyFields'> {
  readonly hosts: readonly string[];
  readonly bodyFields?: readonly string[];
  /** No grant lets code read the value of a tenant's secret. */
  readonly isWriteOnly?: true;
}

const check = checker(SecretSchema);

/** Fails with CONFIG_INVALID, which never quotes the value. `source` names the secret in the error. */
export function checkSecret(given: unknown, source: string): Result<Secret> {
  const checked = check(given);
  if (checked.ok) return success({ ...checked.value, hosts: checked.value.hosts ?? [] });
  const { pointer, expected } = checked.mismatch;
  return failure('CONFIG_INVALID', {
    file: source,
    pointer,
    found: 'a value that is not shown',
    expected: pointer === '/value' ? VALUE_FORMAT : expected,
  });
}

interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string | undefined;
}

/** Returns the parts of a value of the form `aws:KEY_ID:SECRET_KEY[:TOKEN]`. */
export function awsCredentialsIn(value: string): AwsCredentials | undefined {
  const [, accessKeyId, secretAccessKey = '', sessionToken] =
    /^aws:([^:]+):([^:]+)(?::(.+))?$/.exec(value) ?? [];
  return accessKeyId ? { accessKeyId, secretAccessKey, sessionToken } : undefined;
}
