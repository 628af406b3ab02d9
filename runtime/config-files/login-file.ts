/** The file that names a gateway's OpenID Connect provider, and maps the claims of people to roles and tenants. */
import { dirname, resolve } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  checker,
  closed,
  type Failure,
  failure,
  type Result,
  success,
  timeSpan,
} from '../../contracts/index.ts';
import { readConfigSync } from '../../host/config-file.ts';
import { readTextFile } from '../../host/index.ts';

export const PERSON_ROLES = ['reader', 'runner', 'operator', 'admin'] as const;
/** An email address has at most this many characters. */
export const PERSON_NAME_MAX = 254;
/** How long a session lasts by default, and at most. */
export const SESSION_MS = { usual: 8 * 3_600_000, max: 30 * 86_400_000 } as const;

const text = (description: string) => Type.String({ minLength: 1, description });
const ClaimValue = Type.Union([Type.String(), Type.Boolean(), Type.Number()]);

const RuleSchema = Type.Object(
  {
    when: Type.Record(
      Type.String(),
      Type.Union([ClaimValue, Type.Array(ClaimValue, { minItems: 1 })]),
      {
        description: 'Each claim must have one of the given values. `{}` matches everyone.',
      },
    ),
    role: Type.Enum(PERSON_ROLES),
    tenant: Type.Optional(
      Type.String({
        pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$',
        description: 'Default: default.',
      }),
    ),
    tenantClaim: Type.Optional(text("The claim that names a customer's tenant.")),
  },
  closed,
);
/** Gives a role and a tenant to the people whose claims match. */
export type LoginRule = Static<typeof RuleSchema>;

const LoginFileSchema = Type.Object(
  {
    issuer: text("The provider's URL."),
    clientId: text('The ID under which Skein is registered there.'),
    clientSecret: Type.Optional(text('Without a secret, Skein is a public client.')),
    clientSecretFile: Type.Optional(text('A file with the secret, relative to this one.')),
    clientAuthentication: Type.Optional(Type.Enum(['client_secret_post', 'client_secret_basic'])),
    scopes: Type.Optional(Type.Array(Type.String({ pattern: '^[!#-[\\]-~]+$' }))),
    nameClaim: Type.Optional(text('The claim that names a person. Default: email.')),
    sessionLifetime: Type.Optional(Type.Unsafe<string>(timeSpan.schema)),
    rules: Type.Array(RuleSchema, { minItems: 1 }),
  },
  closed,
);
type LoginFile = Static<typeof LoginFileSchema>;
const check = checker(LoginFileSchema);

/** The content of the file, with its secret and its defaults. */
export interface LoginSettings
  extends Pick<
    LoginFile,
    'issuer' | 'clientId' | 'clientSecret' | 'clientAuthentication' | 'rules'
  > {
  readonly scopes: readonly string[];
  readonly nameClaim: string;
  readonly sessionMs: number;
}

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** Fails with FILE_UNREADABLE or CONFIG_INVALID. No error quotes the secret. */
export function readLoginFile(file: string): Result<LoginSettings> {
  const read = readConfigSync(file, check);
  if (!read.ok) return withoutSecret(read);
  const { clientSecretFile, sessionLifetime, scopes = ['email', 'profile'], ...given } = read.value;
  const sessionMs = timeSpan.read(sessionLifetime ?? '') ?? SESSION_MS.usual;
  const mistake = mistakeIn(read.value, sessionMs);
  if (mistake) return failure('CONFIG_INVALID', { file, ...mistake });
  const settings = {
    nameClaim: 'email',
    ...given,
    sessionMs,
    scopes: [...new Set(['openid', ...scopes])],
  };
  if (clientSecretFile === undefined) return success(settings);
  const secret = readTextFile(resolve(dirname(file), clientSecretFile));
  if (!secret.ok) return secret;
  const clientSecret = secret.value.trim();
  if (clientSecret !== '') return success({ ...settings, clientSecret });
  const empty = { pointer: '/clientSecretFile', found: 'an empty file', expected: 'the secret' };
  return failure('CONFIG_INVALID', { file, ...empty });
}

/** An error quotes the value that it has found, and that of a syntax error may be any line. */
function withoutSecret(failed: Failure): Failure {
  if (failed.error.code !== 'CONFIG_INVALID') return failed;
  const details = failed.error.details as { file: string; pointer?: string; expected: string };
  if (/^\/(?!clientSecret(\/|$))./.test(details.pointer ?? '')) return failed;
  return failure('CONFIG_INVALID', {
    ...details,
    found: 'a mistake, which is not shown because it may be the secret',
  });
}

function mistakeIn(
  {
    issuer,
    clientSecret,
    clientSecretFile,
    clientAuthentication,
    sessionLifetime,
    rules,
  }: LoginFile,
  sessionMs: number,
): Record<'pointer' | 'found' | 'expected', string> | undefined {
  const url = URL.parse(issuer);
  const isSecure =
    url?.protocol === 'https:' || (url?.protocol === 'http:' && LOOPBACK.test(url.hostname));
  if (!isSecure)
    return {
      pointer: '/issuer',
      found: issuer,
      expected: 'an https URL, or an http URL on loopback',
    };
  // The library does not compare the issuer of a discovery document that is named directly.
  if (issuer.includes('/.well-known/'))
    return {
      pointer: '/issuer',
      found: issuer,
      expected: 'the URL without /.well-known/ and what follows',
    };
  if (clientSecret !== undefined && clientSecretFile !== undefined)
    return { pointer: '/clientSecretFile', found: 'clientSecret as well', expected: 'one of them' };
  if (clientAuthentication && (clientSecret ?? clientSecretFile) === undefined)
    return {
      pointer: '/clientAuthentication',
      found: 'no secret',
      expected: 'clientSecret or clientSecretFile',
    };
  if (sessionMs > SESSION_MS.max)
    return { pointer: '/sessionLifetime', found: `${sessionLifetime}`, expected: 'at most 30d' };
  for (const [at, { role, tenant, tenantClaim }] of rules.entries()) {
    if (tenantClaim === undefined) continue;
    const pointer = `/rules/${at}/tenantClaim`;
    if (tenant !== undefined) return { pointer, found: 'tenant as well', expected: 'one of them' };
    if (role === 'operator' || role === 'admin')
      return {
        pointer,
        found: `the role ${role}`,
        expected: 'reader or runner, which stay within one tenant',
      };
  }
  return undefined;
}
