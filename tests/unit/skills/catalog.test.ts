import { describe, expect, it } from 'vitest';
import { nearest, type SkillManifest } from '../../../contracts/index.ts';
import { loadBuiltIns, packageOf, SkillCatalog } from '../../../skills/index.ts';

const manifest = (version: string): SkillManifest => ({
  name: 'price',
  version,
  description: 'x',
  input: true,
  output: true,
});
const catalogWith = (...versions: readonly string[]): SkillCatalog => {
  const catalog = new SkillCatalog();
  for (const version of versions)
    catalog.add(packageOf(manifest(version), 'export default () => 1'));
  return catalog;
};

describe('the catalog', () => {
  it.each([
    ['price', '2.0.0'],
    ['price@^1', '1.10.0'],
    ['price@~1.2', '1.2.5'],
    ['price@1.2.0', '1.2.0'],
  ])('resolves %s to the highest matching version, %s', (wanted, version) => {
    const found = catalogWith('1.2.0', '1.10.0', '2.0.0', '1.2.5').find(wanted);
    expect(found).toMatchObject({ ok: true, value: { manifest: { version } } });
  });

  it.each(['price@^3', 'price@nonsense', 'prise', '', '@1'])(
    'fails with SKILL_NOT_FOUND for %j',
    (wanted) => {
      expect(catalogWith('1.0.0').find(wanted)).toMatchObject({
        ok: false,
        error: { code: 'SKILL_NOT_FOUND' },
      });
    },
  );

  it('rejects different content for an existing version', () => {
    const catalog = catalogWith('1.0.0');
    expect(catalog.add(packageOf(manifest('1.0.0'), 'export default () => 2'))).toMatchObject({
      ok: false,
    });
    expect(catalog.add(packageOf(manifest('1.0.0'), 'export default () => 1'))).toMatchObject({
      ok: true,
    });
  });

  it('loads the built-in skills, each with a content hash', async () => {
    const skills = await loadBuiltIns();
    expect(
      skills.every((skill) => skill.ok && /^[0-9a-f]{64}$/.test(skill.value.contentHash)),
    ).toBe(true);
    expect(skills).toHaveLength(19);
  });
});

it('nearest suggests a similar name, or none', () => {
  expect(nearest('hlelo', ['hello', 'http_call'])).toBe('hello');
  expect(nearest('zzzzzz', ['hello', 'http_call'])).toBeUndefined();
});
