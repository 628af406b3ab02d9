/**
 * The process in which an application bundles its folder. It answers the first message, a path and settings, with the
 * folder's version, and the second with the whole deployment. Lines of progress precede that as strings.
 */
import { type BuildSettings, success } from '../../contracts/index.ts';
import { scanDeployment } from './build.ts';

process.once('disconnect', () => process.exit());
process.once('message', async ([folder, settings]: [string, BuildSettings]) => {
  const scanned = await scanDeployment(folder, settings);
  if (!scanned.ok) return void process.send?.(scanned);
  const { build, ...id } = scanned.value;
  const onProgress = (line: string): void => void process.send?.(line);
  process.once('message', async () => process.send?.(await build({ onProgress })));
  process.send?.(success(id));
});
