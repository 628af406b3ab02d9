/** Prints what a change of code means for existing work. */
import type { DeploymentImpact } from '../../contracts/index.ts';
import { printLine, red, wrap } from './output.ts';

export function printImpact(impact: readonly DeploymentImpact[]): void {
  for (const { severity, message } of impact)
    printLine(wrap(`${severity}: ${message}`, 2).replace(/^error/, red));
}
