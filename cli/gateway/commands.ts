/** Declares the commands for the HTTP gateway, its API keys and its tenants. */
import { Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { AuthorityOptions } from './certificates.ts';
import { accessOptions } from './http-flags.ts';
import type { CreateKeyOptions } from './keys.ts';
import type { LoginOptions } from './login.ts';
import type { ServeOptions } from './serve.ts';
import type { SessionsOptions } from './sessions.ts';

export function addGatewayCommands(program: CliCommand): void {
  const commands = () => import('./serve.ts');
  const serve = program
    .add('serve', 'Serve the HTTP API and the console')
    .helpGroup(HELP_GROUPS.gateway)
    .example('skein serve --port 7420')
    .addOption(
      new Option('--port <port>', 'port to listen on; 0 picks a free one')
        .env('SKEIN_HTTP_PORT')
        .default(7420)
        .argParser(wholeNumber(0, 65_535)),
    )
    .addOption(
      new Option(
        '--host <address>',
        'address to listen on; a non-loopback address requires --tls-cert or --behind-proxy',
      )
        .env('SKEIN_HTTP_HOST')
        .default('127.0.0.1'),
    )
    .addOption(
      new Option('--name <names...>', 'additional host names to accept')
        .env('SKEIN_HTTP_NAME')
        .default([]),
    )
    .addOption(
      new Option('--tls-cert <file>', 'server certificate chain (PEM)').env('SKEIN_HTTP_TLS_CERT'),
    )
    .addOption(new Option('--tls-key <file>', 'server private key (PEM)').env('SKEIN_HTTP_TLS_KEY'))
    .addOption(
      new Option(
        '--tls-client-ca <file>',
        'require client certificates from this CA (PEM), in addition to API keys',
      ).env('SKEIN_HTTP_TLS_CLIENT_CA'),
    )
    .addOption(new Option('--supervised', 'exit when the parent process exits').hideHelp())
    .handle(async (options: ServeOptions) => (await commands()).serveCommand(options));
  for (const option of accessOptions()) serve.addOption(option);
  program
    .add('tenants', 'List tenants with their usage and quotas')
    .remote()
    .helpGroup(HELP_GROUPS.gateway)
    .example('skein tenants')
    .handle(async (options: GlobalOptions) =>
      (await import('./tenants.ts')).tenantsCommand(options),
    );
  addKeys(program);
  addLogin(program);
}

function addLogin(program: CliCommand): void {
  const commands = () => import('./login.ts');
  const url = (): Option =>
    new Option('--url <url>', 'address of the HTTP API').env('SKEIN_URL').makeOptionMandatory();
  program
    .add('login', 'Log in with an identity provider, for commands with --url')
    .helpGroup(HELP_GROUPS.gateway)
    .example('skein login --url https://skein.example.com')
    .addOption(url())
    .option('--tenant <name>', 'tenant to log in to, if you have several')
    .option('--paste', 'the browser is on another machine, so paste its result (default over SSH)')
    .handle(async (options: LoginOptions) => (await commands()).loginCommand(options));
  program
    .add('logout', 'End the session of skein login')
    .helpGroup(HELP_GROUPS.gateway)
    .example('skein logout --url https://skein.example.com')
    .addOption(url())
    .handle(async (options: LoginOptions) => (await commands()).logoutCommand(options));
}

function addKeys(program: CliCommand): void {
  const commands = () => import('./keys.ts');
  const names = (text: string, before: readonly string[] = []) => [
    ...before,
    ...text.split(/\s*,\s*/),
  ];
  const keys = program
    .add('keys', 'List and manage API keys')
    .remote()
    .helpGroup(HELP_GROUPS.gateway)
    .example('skein keys create ci --role runner')
    .handle(async (options: GlobalOptions) => (await commands()).listKeysCommand(options));
  keys
    .add('create', 'Create an API key and print it once')
    .example('skein keys create ci --tenant acme --for 90d')
    .argument('<name>', 'descriptive name of the key')
    .option('--tenant <name>', 'tenant whose runs the key can access', 'default')
    .addOption(
      new Option(
        '--role <role>',
        'reader is read-only, runner also controls runs, operator also manages nodes, admin also changes configuration and keys; worker only connects workers',
      )
        .choices(['reader', 'runner', 'operator', 'admin', 'worker'])
        .default('runner'),
    )
    .option(
      '--tools <names>',
      "tools that the key may serve, e.g. 'charge,mail.*' or '*' (default: none)",
      names,
    )
    .option(
      '--tool-tenants <names>',
      "tenants for which it serves them, or '*' (default: its own)",
      names,
    )
    .option('--for <time>', 'lifetime, e.g. 90d (default: valid until revoked)', timeSpan)
    .handle(async (options: CreateKeyOptions, name: string) =>
      (await commands()).createKeyCommand(name, options),
    );
  keys
    .add('certs', 'Generate a CA and certificates for testing TLS')
    .alias('authority')
    .example('skein keys certs ./tls')
    .argument('<folder>', 'output directory')
    .option('--name <names...>', 'server host names in addition to localhost', [])
    .handle(async (options: AuthorityOptions, folder: string) =>
      (await import('./certificates.ts')).authorityCommand(folder, options),
    );
  keys
    .add('sessions', 'List or revoke the sessions of people who have logged in')
    .example('skein keys sessions --revoke ada@example.com')
    .option(
      '--revoke <who>',
      'end the session with this ID, or all sessions of the person with this name',
    )
    .handle(async (options: SessionsOptions) =>
      (await import('./sessions.ts')).sessionsCommand(options),
    );
  keys
    .add('revoke', 'Revoke an API key')
    .example('skein keys revoke ci')
    .argument('<key>', 'key ID or name')
    .handle(async (options: GlobalOptions, key: string) =>
      (await commands()).revokeKeyCommand(key, options),
    );
}
