import { describe, expect, it } from 'vitest';
import { BUILT_IN_HASHES } from '../../../../contracts/index.ts';
import { PolicyEngine } from '../../../../sandbox/policy/cedar-engine.ts';
import { checkPolicies } from '../../../../sandbox/policy/policy-file.ts';
import type { PolicyRequest } from '../../../../sandbox/policy/policy-request.ts';
import { type PolicySource, policySource } from '../../../../sandbox/policy/policy-source.ts';

const principal = {
  name: 'fetcher',
  version: '1.2.3',
  contentHash: 'c'.repeat(64),
  tenant: 'acme',
};

const get = (host: string, more: PolicyRequest['attributes'] = {}): PolicyRequest => ({
  principal,
  action: 'http.request',
  resource: { type: 'Host', id: host },
  attributes: { scheme: 'https', port: 443, method: 'GET', path: '/', secrets: [], ...more },
});
const set = (key: string): PolicyRequest => ({
  principal,
  action: 'kv.set',
  resource: { type: 'Key', id: key },
  attributes: { op: 'set' },
});

function sourceOf(text: string): PolicySource {
  const { source, problems } = checkPolicies(text, 'policy.cedar');
  if (!source) throw new Error(JSON.stringify(problems));
  return source;
}
const decide = (text: string, request: PolicyRequest) =>
  new PolicyEngine().decide(sourceOf(text), request);

describe('the policy engine', () => {
  it('matches a built-in skill by the hash that it has in any release', () => {
    const [hello, other] = [BUILT_IN_HASHES['hello@1.0.0'], BUILT_IN_HASHES['forget@1.0.0']];
    const isAllowed = (named: string, contentHash: string) =>
      decide(
        `permit (principal, action, resource);
         forbid (principal, action, resource) when { principal.contentHash == "${named}" };`,
        { ...set('key'), principal: { ...principal, contentHash } },
      ).allowed;
    expect(hello.length).toBeGreaterThan(1);
    for (const named of hello) {
      for (const running of hello) expect(isAllowed(named, running)).toBe(false);
      for (const running of other) expect(isAllowed(named, running)).toBe(true);
    }
  });

  it.each([
    ['api', 'context.role == "runner" && context.key == "k"'],
    ['actor', 'context.key == "k" && context.message == "m"'],
    ['fault', 'context.faults.contains("f") && context.nodes < 2 && context.forMs < 2'],
    ['fs', 'context.op == "read" && context.writes'],
    ['http', 'context.scheme == context.method && context.path == "/" && context.port == 1'],
    ['kv', 'context.op == "get"'],
    ['llm', 'context.maxTokens < 100'],
    ['notify', 'context.recipients == context.domains && context.attachments == 0'],
    ['random', 'context.bytes < 100'],
    ['runs', 'context.key == "k"'],
  ])('accepts a policy that an earlier release accepted for the group %s', (group, condition) => {
    const text = `permit (principal, action in Action::"${group}", resource) when { ${condition} };`;
    expect(checkPolicies(text, 'policy.cedar').problems).toEqual([]);
  });

  it('gives an action the default of an attribute that only its group needs', () => {
    const publish = { principal, action: 'runs.publish', resource: { type: 'Event', id: 'paid' } };
    const text =
      'permit (principal, action in Action::"runs", resource) when { context.key == "" };';
    expect(decide(text, { ...publish, attributes: {} }).allowed).toBe(true);
  });

  it('denies everything with an empty policy set', () => {
    const { allowed, determining, reasons } = decide('', get('a.test'));
    expect({ allowed, determining }).toEqual({ allowed: false, determining: [] });
    expect(reasons).toEqual(['no policy permits http.request on Host a.test']);
  });

  it.each([
    ['the skill', 'permit (principal == Skill::"fetcher", action, resource);', true],
    ['another skill', 'permit (principal == Skill::"other", action, resource);', false],
    ['its tenant', 'permit (principal in Tenant::"acme", action, resource);', true],
    ['another tenant', 'permit (principal in Tenant::"other", action, resource);', false],
    ['the action', 'permit (principal, action == Action::"http.request", resource);', true],
    ['its capability', 'permit (principal, action in Action::"http", resource);', true],
    ['another capability', 'permit (principal, action in Action::"kv", resource);', false],
    ['the effect group', 'permit (principal, action in Action::"effect", resource);', true],
    ['the host', 'permit (principal, action, resource == Host::"a.test");', true],
    [
      'another port of the host',
      'permit (principal, action, resource == Host::"a.test:8443");',
      false,
    ],
    [
      'a context attribute',
      'permit (principal, action == Action::"http.request", resource) when { context.method == "GET" };',
      true,
    ],
    [
      'a pattern on the target',
      'permit (principal, action, resource) when { context.target like "*.test" };',
      true,
    ],
    [
      'a non-matching context attribute',
      'permit (principal, action == Action::"http.request", resource) when { context.path like "/v1/*" };',
      false,
    ],
    [
      'the version of the skill',
      'permit (principal, action, resource) when { principal.version like "1.*" };',
      true,
    ],
  ])('permits by %s: %s', (_what, text, allowed) => {
    expect(decide(text, get('a.test')).allowed).toBe(allowed);
  });

  it('lets a forbid override any permit, and names it', () => {
    const text = `permit (principal, action, resource);
      @id("freeze") forbid (principal, action in Action::"effect", resource);`;
    expect(decide(text, set('k'))).toMatchObject({
      allowed: false,
      determining: ['freeze'],
      reasons: ['freeze forbids it'],
    });
  });

  it('uses the highest risk among the determining permits, defaulting to the action’s risk', () => {
    const text = `@id("all") permit (principal, action, resource);
      @id("hot") @risk("medium") permit (principal, action, resource) when { resource == Host::"b.test" };`;
    expect(decide(text, get('a.test'))).toMatchObject({ risk: 'low', determining: ['all'] });
    expect(decide(text, get('b.test'))).toMatchObject({
      risk: 'medium',
      determining: ['all', 'hot'],
    });
  });

  it('denies when a policy fails during evaluation, because it might be a forbid', () => {
    const text = `permit (principal, action, resource);
      @id("sum") forbid (principal, action == Action::"http.request", resource) when { context.port * 9223372036854775807 > 1 };`;
    const decision = decide(text, get('a.test'));
    expect(decision).toMatchObject({ allowed: false, determining: ['sum'] });
    expect(decision.reasons[0]).toMatch(/policy sum failed: .*overflow/);
  });

  it.each([
    [
      'an unknown action',
      { ...get('a.test'), action: 'fs.format' },
      /does not know the action fs.format/,
    ],
    [
      'the wrong resource type',
      { ...get('a.test'), resource: { type: 'Space', id: 's' } },
      /requires a resource of type Host/,
    ],
    ['a missing attribute', { ...get('a.test'), attributes: {} }, /the policy engine failed/],
    ['an attribute of the wrong type', get('a.test', { port: 'x' }), /the policy engine failed/],
    ['an unknown attribute', get('a.test', { extra: 1 }), /the policy engine failed/],
  ])('denies a request with %s even though everything is permitted', (_what, request, reason) => {
    const decision = decide('permit (principal, action, resource);', request as PolicyRequest);
    expect(decision.allowed).toBe(false);
    expect(decision.reasons[0]).toMatch(reason);
  });

  it('denies when the policy set cannot be parsed', () => {
    const broken = policySource([{ id: 'x', text: 'permit (', effect: 'permit' }], 'file');
    const decision = new PolicyEngine().decide(broken, get('a.test'));
    expect(decision.allowed).toBe(false);
    expect(decision.reasons[0]).toMatch(/the policies cannot be parsed/);
  });

  it('gives identical requests under one policy the same ID, and others a different one', () => {
    const all = 'permit (principal, action, resource);';
    const { id } = decide(all, get('a.test'));
    expect(decide(all, get('a.test')).id).toBe(id);
    expect(decide(all, get('b.test')).id).not.toBe(id);
    expect(decide(`${all}${all.replace('permit', 'forbid')}`, get('a.test')).id).not.toBe(id);
    expect(id).toMatch(/^[0-9a-f]{16}$/);
  });

  it('caches a decision, and re-evaluates it under another policy', () => {
    const engine = new PolicyEngine();
    const open = sourceOf('permit (principal, action, resource);');
    expect(engine.decide(open, get('a.test'))).toMatchObject({ allowed: true, cached: false });
    expect(engine.decide(open, get('a.test'))).toMatchObject({ allowed: true, cached: true });
    expect(engine.decide(sourceOf(''), get('a.test'))).toMatchObject({
      allowed: false,
      cached: false,
    });
    expect(engine.counts).toEqual({ decided: 2, cached: 1 });
  });

  it('works with more policy sets than it caches', () => {
    const engine = new PolicyEngine({ decisionsMax: 0 });
    const sources = Array.from({ length: 50 }, (_, at) =>
      sourceOf(`permit (principal, action, resource == Host::"h${at}.test");`),
    );
    for (const round of [0, 1]) {
      for (const [at, source] of sources.entries()) {
        const own = engine.decide(source, get(`h${at}.test`)).allowed;
        const other = engine.decide(source, get(`h${at + 1}.test`)).allowed;
        expect({ round, at, own, other }).toEqual({ round, at, own: true, other: false });
      }
    }
  });
});
