import { describe, expect, it } from 'vitest';
import { checkPolicies } from '../../../../sandbox/policy/policy-file.ts';

const check = (text: string) => checkPolicies(text, '/etc/skein/policy.cedar');

describe('a policy file', () => {
  it('names each policy by its @id or its position, and records effect, risk and line', () => {
    const policies = Array.from(
      { length: 12 },
      (_, at) => `permit (principal, action, resource == Host::"h${at}:1");`,
    );
    const { source, problems } = check(`// é\n@id("first") @risk("high")\n${policies.join('\n')}`);
    expect(problems).toEqual([]);
    expect(source?.policies[0]).toMatchObject({
      id: 'first',
      risk: 'high',
      effect: 'permit',
      line: 2,
    });
    expect(source?.policies.slice(1).map(({ id }) => id)).toEqual(
      Array.from({ length: 11 }, (_, at) => `policy.cedar:${at + 4}`),
    );
  });

  it.each([
    [
      'a syntax error',
      'permit (principal, action, resource) when { foo bar };',
      1,
      49,
      /unexpected token `bar`/,
    ],
    [
      'a syntax error after multi-byte characters',
      '// éé\n\npermit (principal, action, resource) when { é };',
      3,
      45,
      /é|token/,
    ],
    [
      'an attribute that the action does not have',
      '\npermit (principal, action == Action::"http.request", resource) when { context.verb == "GET" };',
      2,
      71,
      /`verb` in context/,
    ],
    [
      'an unknown action',
      'permit (principal, action == Action::"fs.format", resource);',
      1,
      30,
      /fs\.format/,
    ],
    [
      'an unknown risk',
      'permit (principal, action, resource);\n@risk("huge") permit (principal, action, resource == Host::"a:1");',
      2,
      1,
      /low, medium, high/,
    ],
    [
      'a risk on a forbid',
      '@risk("high") forbid (principal, action, resource);',
      1,
      1,
      /only to permit policies/,
    ],
    [
      'an unknown annotation',
      '@rsik("high") permit (principal, action, resource == Host::"a:1");',
      1,
      1,
      /unknown annotation @rsik/,
    ],
    [
      'a reserved ID',
      '@id("grants.kv") permit (principal, action, resource == Host::"a:1");',
      1,
      1,
      /are reserved/,
    ],
    [
      'a duplicate ID',
      '@id("a") forbid (principal, action, resource);\n@id("a") forbid (principal, action, resource == Host::"a:1");',
      2,
      1,
      /duplicate policy ID a/,
    ],
    [
      'a pasted quote',
      '// a\r\rpermit (principal, action, resource == Host::“a”);',
      3,
      46,
      /a typographic quote/,
    ],
    ['a template', 'permit (principal == ?principal, action, resource);', 1, 1, /template/],
    ['an oversized file', `//${'x'.repeat(300_000)}`, 1, 1, /larger than 262144 bytes/],
  ])('is refused with line and column: %s', (_what, text, line, column, message) => {
    const { source, problems } = check(text);
    expect(source).toBeUndefined();
    const errors = problems.filter(({ severity }) => severity === 'error');
    expect(errors[0]).toMatchObject({ line, column });
    expect(errors[0]?.message).toMatch(message);
  });

  it('warns about a likely mistake but accepts it', () => {
    const { source, problems } = check('@id("open") permit (principal, action, resource);');
    expect(source?.policies).toHaveLength(1);
    expect(problems).toEqual([
      {
        severity: 'warning',
        line: 1,
        column: 1,
        message: 'the policy permits every action to every principal',
        policy: 'open',
      },
    ]);
  });

  it('has a stable hash over IDs, texts and risks', () => {
    const text = 'permit (principal, action in Action::"kv", resource);';
    expect(check(text).source?.hash).toBe(check(text).source?.hash);
    expect(check(`@risk("high") ${text}`).source?.hash).not.toBe(check(text).source?.hash);
  });
});
