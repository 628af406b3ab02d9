/**
 * The process in which an application bundles its folder. It answers the first message, a path, with the
 * folder's version, and the second with the whole deployment. Lines of progress precede that as strings.
 */
import { success } from '../../contracts/index.ts';
import { scanDeployment } from './build.ts';

process.once('disconnect', () => process.exit());
process.once('message', async (folder: string) => {
  const scanned = await scanDeployment(folder);
  if (!scanned.ok) return void process.send?.(scanned);
  const { build, ...id } = scanned.value;
  const onProgress = (line: string): void => void process.send?.(line);
  process.once('message', async () => process.send?.(await build({ onProgress })));
  process.send?.(success(id));
});
