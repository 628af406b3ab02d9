/** Declares the commands that list, test, package and deploy workflows. */
import { InvalidArgumentError } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { oneValue } from '../shared/flags.ts';
import type { DeployOptions } from './deploy.ts';
import type { DeploymentsOptions } from './deployments.ts';
import type { ListOptions } from './list.ts';
import type { ToolsOptions } from './tools.ts';

export function addWorkflowCommands(program: CliCommand): void {
  const workflows = program
    .add('workflows', 'List, test, deploy and roll back workflows')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein workflows ls');
  workflows
    .add('ls', 'List the workflows that can be started by name')
    .alias('list')
    .remote()
    .example('skein workflows ls')
    .option(
      '--tenant <name>',
      'tenant that would start them (default: that of a tenant key, or default)',
      oneValue,
    )
    .handle(async (options: ListOptions) =>
      (await import('./list.ts')).listWorkflowsCommand(options),
    );
  workflows
    .add('deploy', 'Deploy a folder of workflows and actors to a tenant')
    .remote()
    .example('skein workflows deploy ./workflows --name shop')
    .argument('<path>', 'folder of workflow and actor files, or a file from skein workflows pack')
    .option('--name <name>', 'deployment (default: as for skein workflows pack)', oneValue)
    .option(
      '--tenant <name>',
      'tenant that gets the code (default: that of a tenant key, or default)',
      oneValue,
    )
    .option('--lock', "keep the tenant's own keys from changing the deployment; needs an admin key")
    .option('--reuse-context', 'let the runs share one frozen context, which saves CPU time')
    .handle(async (options: DeployOptions, path: string) =>
      (await import('./deploy.ts')).deployCommand(path, options),
    );
  addDeployments(workflows);
  workflows
    .add('tools', 'Show the limits and states of tools and hosts, or pause one')
    .remote()
    .example('skein workflows tools sendMail --pause')
    .argument('[name]', 'tool, or host in the effects file (default: all)')
    .option(
      '--tenant <name>',
      'tenant that serves the tools (default: that of the API key, or default)',
      oneValue,
    )
    .option('--pause', 'make its calls wait, on all nodes')
    .option('--resume', 'let its calls start again')
    .notWith('--pause', ['--resume'])
    .handle(async (options: ToolsOptions, name?: string) =>
      (await import('./tools.ts')).toolsCommand(name, options),
    );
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
    .option('--reuse-context', 'let the runs share one frozen context, which saves CPU time')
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

/** A bare whole number is refused, because 1 could mean 1% or everything. */
function share(text: string): number {
  const [, percent] = /^(\d+(?:\.\d+)?) ?%$/.exec(text.trim()) ?? [];
  if (percent !== undefined && Number(percent) <= 100) return Number(`${percent}e-2`);
  if (/^(0|0?\.\d+)$/.test(text.trim())) return Number(text);
  throw new InvalidArgumentError('Expected a share from 0% to 100%, such as 10% or 0.1.');
}

/** `skein skills` has it too, unlisted, for the scripts that call it there. */
export function addDeployments(parent: CliCommand, hidden = false): void {
  parent
    .command('deployments', { hidden })
    .description('List, check, ramp or roll back the deployments of applications')
    .remote()
    .example(`skein ${parent.name()} deployments shop --withdraw 3f9c2a71be04`)
    .argument('[name]', 'deployment (default: all)')
    .option(
      '--tenant <name>',
      'tenant that owns the deployments (default: that of a tenant key, or default)',
      oneValue,
    )
    .option(
      '--check <path>',
      'report what deploying this folder or packed file would affect',
      oneValue,
    )
    .option('--reuse-context', 'build the folder of --check with reuseContext')
    .option('--ramp <version>', 'give this version a share of the new work', oneValue)
    .option('--share <percent>', 'share for --ramp, such as 10%', share)
    .option('--promote <version>', 'make this version the current one', oneValue)
    .option('--withdraw <version>', 'take all new work from this version', oneValue)
    .option('--dry-run', 'only report what --ramp, --promote or --withdraw would affect')
    .option('--pin <version>', 'make this version current until a new one is deployed')
    .option('--unpin', 'let the connected replicas decide the current version again')
    .option('--remove', 'delete the deployment with all its versions')
    .onlyWith('--ramp', ['--share'])
    .onlyWith('--check', ['--reuse-context'])
    .handle(async (options: DeploymentsOptions, name?: string) =>
      (await import('./deployments.ts')).deploymentsCommand(name, options),
    );
}
