/** The login file, and what its rules give a person. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { accessOf, completed, nameIn } from '../../../api/http/login/claim-rules.ts';
import { readLoginFile } from '../../../runtime/index.ts';

const matches = (when, claims) =>
  accessOf({ sub: 's', ...claims }, [{ when, role: 'reader' }]).length === 1;

it.each([
  [{ groups: 'sre' }, { groups: ['dev', 'sre'] }, true],
  [{ groups: 'sre' }, { groups: 'sre' }, true],
  [{ groups: 'sre' }, { groups: ['sre-trainees', 'SRE'] }, false],
  [{ groups: 'undefined' }, {}, false],
  [{ groups: ['ops', 'sre'] }, { groups: ['sre'] }, true],
  [{ groups: 'sre', hd: 'example.com' }, { groups: ['sre'], hd: 'example.net' }, false],
  [{ 'realm_access.roles': 'sre' }, { realm_access: { roles: ['sre'] } }, true],
  [{ 'https://example.com/roles': 'sre' }, { 'https://example.com/roles': ['sre'] }, true],
  [{ 'clients.a.example.roles': 'sre' }, { clients: { 'a.example': { roles: ['sre'] } } }, true],
  [
    { 'https://example.com/app.roles': 'sre' },
    { 'https://example.com/app': { roles: 'sre' } },
    true,
  ],
  [{ roles: 'sre' }, { roles: { sre: { 1: 'example.com' } } }, true],
  [{ 'constructor.name': 'Object' }, {}, false],
  [{ email: 'Ada@example.com' }, { email: 'ada@EXAMPLE.com' }, true],
  [{ email: 'ada@example.com' }, { email: 'ada@example.com', email_verified: false }, false],
  [{ email: 'ada@example.com' }, { email: 'ada@example.com', email_verified: 'false' }, false],
  [{ email_verified: true }, { email_verified: 'true' }, true],
])('the condition %j on the claims %j is %s', (when, claims, expected) => {
  expect(matches(when, claims)).toBe(expected);
});

it('completes the claims of the ID token at every level, and changes none', () => {
  const own = { groups: [], email_verified: false, clients: { a: ['x'] } };
  const more = { groups: ['sre'], email_verified: true, clients: { a: ['y'], b: ['z'] } };
  expect(completed(own, more)).toEqual({
    ...own,
    groups: ['sre'],
    clients: { a: ['x'], b: ['z'] },
  });
});

it("takes only valid names of other tenants than the platform's from a claim", () => {
  const claims = { sub: 's', org: ['default', '../x', '', { name: 'x' }, 'tea', 17] };
  const access = accessOf(claims, [{ when: {}, role: 'runner', tenantClaim: 'org' }]);
  expect(access.map(({ tenant }) => tenant)).toEqual(['tea', '17']);
});

it.each([
  [{ email: 'ada@example.com' }, 'ada@example.com'],
  [{ email: 'ada@example.com', email_verified: false }, 's'],
  [{ email: 'a'.repeat(255) }, 's'],
  [{}, 's'],
])('names the person with %j', (claims, name) => {
  expect(nameIn({ sub: 's', ...claims }, 'email')).toBe(name);
});

const folder = mkdtempSync(join(tmpdir(), 'skein-login-file-'));
afterAll(() => rmSync(folder, { recursive: true }));
function read(more) {
  const file = join(folder, 'login.yaml');
  const rules = [{ when: {}, role: 'reader' }];
  writeFileSync(
    file,
    stringify({ issuer: 'https://id.example', clientId: 'skein', rules, ...more }),
  );
  return readLoginFile(file);
}

it('has defaults, and always asks for the scope openid', () => {
  expect(read({ scopes: ['groups'] }).value).toMatchObject({
    scopes: ['openid', 'groups'],
    nameClaim: 'email',
    sessionMs: 28_800_000,
  });
});

it.each([
  [{ issuer: 'http://id.example' }, 'issuer'],
  [{ issuer: 'https://id.example/.well-known/openid-configuration' }, 'issuer'],
  [{ clientSecret: 'hush-hush', clientSecretFile: 'b' }, 'clientSecretFile'],
  [{ clientAuthentication: 'client_secret_basic' }, 'clientAuthentication'],
  [{ sessionLifetime: '31d' }, 'sessionLifetime'],
  [{ rules: [{ role: 'admin' }] }, 'when'],
  [{ rules: [{ when: {}, role: 'worker' }] }, 'role'],
  [{ rules: [{ when: {}, role: 'operator', tenantClaim: 'org' }] }, 'tenantClaim'],
  [{ rules: [{ when: {}, role: 'reader', tenant: 'a', tenantClaim: 'org' }] }, 'tenantClaim'],
])('refuses a file with %j', (more, field) => {
  const { error } = read(more);
  expect(error).toMatchObject({ code: 'CONFIG_INVALID', message: expect.stringContaining(field) });
  expect(error.message).not.toContain('hush');
});

it.each(['12345678', '[12345678]', '|12345678', '"12345678', 'a: 12345678'])(
  'does not quote the secret %s in an error',
  (secret) => {
    const file = join(folder, 'login.yaml');
    writeFileSync(
      file,
      `issuer: https://id.example\nclientId: a\nrules: [{ when: {}, role: reader }]\nclientSecret: ${secret}\n`,
    );
    const { error } = readLoginFile(file);
    expect(error.code).toBe('CONFIG_INVALID');
    expect(JSON.stringify(error)).not.toContain('12345678');
  },
);
