/**
 * The process in which an application bundles its folder. It answers the first message, a path, with the
 * folder's version, and the second with the whole deployment.
 */
import { success } from '../../contracts/index.ts';
import { scanDeployment } from './build.ts';

process.once('disconnect', () => process.exit());
process.once('message', async (folder: string) => {
  const scanned = await scanDeployment(folder);
  if (!scanned.ok) return void process.send?.(scanned);
  const { build, ...id } = scanned.value;
  process.once('message', async () => process.send?.(await build()));
  process.send?.(success(id));
});
