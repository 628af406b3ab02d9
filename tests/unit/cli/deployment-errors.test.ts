/** The errors of deployments name what they are about, and give advice that suits the request. */
import { expect, test } from 'vitest';
import { adviceForDryRun } from '../../../cli/workflows/deployment-changes.ts';
import { skeinError } from '../../../contracts/index.ts';
import { refused } from '../../../runtime/deployments/catalog.ts';

test('a refusal of code that has no version yet names only the deployment', () => {
  const messageOf = (version: string) => refused({ name: 'shop', version }, 'why').error.message;
  expect(messageOf('')).toBe('deployment shop was refused: why');
  expect(messageOf('3f9c2a71be04')).toBe('deployment shop@3f9c2a71be04 was refused: why');
});

test('only a check or a dry run that has lost a node is said to be safe to repeat', () => {
  const lost = skeinError('PEER_LOST', { peer: 'a node', reason: 'it has stopped' });
  const missing = skeinError('DEPLOYMENT_NOT_FOUND', { deployment: 'shop' });
  expect(adviceForDryRun(lost, { check: './workflows' })).toContain('changes nothing');
  expect(adviceForDryRun(lost, { withdraw: 'a', dryRun: true })).toContain('changes nothing');
  expect(adviceForDryRun(lost, { withdraw: 'a' })).toBeUndefined();
  expect(adviceForDryRun(missing, { check: './workflows' })).toBeUndefined();
});
