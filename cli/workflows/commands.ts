/** Declares the commands that list, test, package and deploy workflows. */
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { oneValue } from '../shared/flags.ts';
import type { DeploymentsOptions } from './deployments.ts';
import type { ListOptions } from './list.ts';

export function addWorkflowCommands(program: CliCommand): void {
  const workflows = program
    .add('workflows', 'List, test, package and roll back workflows')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein workflows ls');
  workflows
    .add('ls', 'List the workflows that can be started by name')
    .alias('list')
    .remote()
    .example('skein workflows ls')
    .option('--tenant <name>', 'tenant that would start them (default: default)', oneValue)
    .handle(async (options: ListOptions) =>
      (await import('./list.ts')).listWorkflowsCommand(options),
    );
  addDeployments(workflows);
  workflows
    .add('test', 'Check the types of workflow files and run their tests')
    .example('skein workflows test workflows/order.ts')
    .argument('<files...>', 'workflow files, or folders of them')
    .handle(async (options, files: string[]) =>
      (await import('../skills/testing.ts')).testCommand(files, options),
    );
  workflows
    .add('pack', 'Bundle a folder of workflows and actors into a deployment')
    .example('skein workflows pack ./workflows')
    .argument('<folder>', 'folder of workflow and actor files, or one such file')
    .option('--out <file>', 'output file (default: NAME.deployment.json)')
    .handle(async (options, folder: string) =>
      (await import('../skills/packing.ts')).packCommand(folder, options),
    );
  workflows
    .add('add', 'Register workflow files with the node, for all tenants')
    .example('skein workflows add order.ts')
    .argument('<files...>', 'workflow files, or folders of them')
    .handle(async (options, files: string[]) =>
      (await import('../skills/add.ts')).addSkillsCommand(files, options),
    );
}

/** `skein skills` has it too, unlisted, for the scripts that call it there. */
export function addDeployments(parent: CliCommand, hidden = false): void {
  parent
    .command('deployments', { hidden })
    .description('List the deployments of applications, or roll one back')
    .remote()
    .example(`skein ${parent.name()} deployments shop --pin 3f9c2a71be04`)
    .argument('[name]', 'deployment (default: all)')
    .option('--tenant <name>', 'tenant that owns the deployments (default: default)', oneValue)
    .option('--pin <version>', 'make this version current until a new one is deployed')
    .option('--unpin', 'let the connected replicas decide the current version again')
    .option('--remove', 'delete the deployment with all its versions')
    .handle(async (options: DeploymentsOptions, name?: string) =>
      (await import('./deployments.ts')).deploymentsCommand(name, options),
    );
}
