/** Declares `skein cohort`. */

import { type CliCommand, HELP_GROUPS } from '../../../cli/shared/command.ts';
import type { GlobalOptions } from '../../../cli/shared/output.ts';

export function addCommands(program: CliCommand): void {
  program
    .add('cohort', 'Manage staged admission of nodes to a cluster')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein cohort status')
    .add('status', 'Show the open cohort and its progress')
    .example('skein cohort status')
    .handle(async (options: GlobalOptions) =>
      (await import('./cohort.ts')).cohortStatusCommand(options),
    );
}
