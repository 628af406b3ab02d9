/** The options of `connect`, and their validation. */

import type { Tools } from '../../contracts/authoring/workflow/index.ts';
import type { BuildSettings } from '../../contracts/index.ts';
import type { NodeOptions } from '../../runtime/index.ts';
import { invalidArgument, refuseUnknown } from '../client/http-error.ts';
import type { AroundTool } from './tools/around-tool.ts';

interface CommonOptions extends BuildSettings {
  /** The functions that workflows can call. */
  readonly tools?: Tools;
  /** The folder of the workflows and actors to deploy, or a deployment that was built ahead of time. */
  readonly workflows?: string | URL | object;
  /** The name of the application and of its deployment. */
  readonly name?: string;
  /**
   * Ramps the version of `workflows` if it is new: it gets this share of new runs, events and actor keys, from 0 to 1,
   * until it is promoted or withdrawn. By default a new version becomes current.
   */
  readonly share?: number;
  /** The most tool calls that this replica or embedded node executes at once. Default: 100 for a replica, and no limit for an embedded node. */
  readonly concurrency?: number;
  /** How long a request is retried while the nodes are unavailable or busy. Default 60,000. */
  readonly timeoutMs?: number;
  /** Wraps each attempt of every tool, for an error tracker or a transaction. */
  readonly aroundTool?: AroundTool;
  /** Receives what tools throw, as the `cause`, and warnings about the connection, the deployment and the options. By default they go to stderr. Declare the parameter as `AppError` to read the tenant, the run and the tool. */
  readonly onError?: (error: Error) => void;
}

/** Connects to a node or a cluster. */
export interface RemoteOptions extends CommonOptions {
  /** The base URL of the HTTP API, or those of several nodes of one cluster, as an array or separated by commas. */
  readonly url: string | readonly string[];
  /** An API key from `skein keys create`. `undefined`, as from a variable that is not set, is an error. */
  readonly key: string | undefined;
  readonly dataDir?: undefined;
}

/** Starts a node in this process. */
export interface EmbeddedOptions extends CommonOptions {
  /** The node's data directory, created if it is missing. */
  readonly dataDir: string;
  /** Further options of `startNode`. By default, the HTTP API is on loopback, at a port that `dataDir` determines. */
  readonly node?: Omit<NodeOptions, 'dataDir' | 'tools'>;
  readonly url?: undefined;
}

/** The options of {@link connect}. */
export type ConnectOptions = RemoteOptions | EmbeddedOptions;

const COMMON = [
  'tools',
  'workflows',
  'name',
  'share',
  'reuseContext',
  'concurrency',
  'timeoutMs',
  'aroundTool',
  'onError',
];

export const shown = (value: unknown): string =>
  typeof value === 'string' ? JSON.stringify(value.slice(0, 100)) : String(value).slice(0, 100);

/** Throws ARGUMENT_INVALID unless `options` is an object with only the known fields. */
export function checkFields(of: string, options: unknown, known: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw invalidArgument('options', shown(options), `an object with the options of ${of}`);
  refuseUnknown(of, options, known);
}

/**
 * Throws ARGUMENT_INVALID if `{ dryRun: true }` follows a method's declared parameters. Similar methods take that option, and
 * this one would ignore it and make the change. Other surplus arguments pass, because callers such as `map` supply some.
 */
export function refuseDryRun(method: string, surplus: readonly unknown[]): void {
  if (surplus.some((argument) => Object(argument).dryRun))
    throw invalidArgument('options', 'dryRun', `none, because ${method} has no dry run`);
}

/** Applies `refuseDryRun` to all methods of an object, which must be asynchronous. */
export function refusingDryRuns<Methods extends object>(methods: Methods): Methods {
  const entries = Object.entries(methods).map(([name, method]) => [
    name,
    async (...args: unknown[]) => {
      refuseDryRun(name, args.slice(method.length));
      return method(...args);
    },
  ]);
  return Object.fromEntries(entries);
}

/** Throws ARGUMENT_INVALID unless the value is a string that is not empty. */
export function checkText(name: string, value: unknown): void {
  if (typeof value !== 'string' || value === '')
    throw invalidArgument(name, shown(value), 'a string that is not empty');
}

/** Throws ARGUMENT_INVALID unless the value is a number from 0 to 1. */
export function checkShare(share: unknown): void {
  if (typeof share !== 'number' || !(share >= 0 && share <= 1))
    throw invalidArgument('share', shown(share), 'a number from 0 to 1, such as 0.1');
}

/** Throws ARGUMENT_INVALID. Tools and workflows are checked where they are read. */
export function checkOptions(options: ConnectOptions): void {
  checkFields('connect', options, [...COMMON, 'url', 'key', 'dataDir', 'node']);
  const { url, dataDir, name, concurrency, timeoutMs, aroundTool, onError } = options;
  if ((url === undefined) === (dataDir === undefined)) {
    const found = url === undefined ? 'neither url nor dataDir' : 'both url and dataDir';
    throw invalidArgument('options', found, 'url and key, or dataDir for an embedded node');
  }
  for (const [field, value] of Object.entries({ name, dataDir }))
    if (value !== undefined) checkText(field, value);
  for (const [field, value] of Object.entries({ concurrency, timeoutMs }))
    if (value !== undefined && !(Number.isInteger(value) && value > 0))
      throw invalidArgument(field, shown(value), 'a positive integer');
  if (options.share !== undefined) checkShare(options.share);
  if (options.share !== undefined && options.workflows === undefined)
    throw invalidArgument('share', 'no `workflows`', 'the code that is to get the share');
  checkReuse(options);
  for (const [field, value] of Object.entries({ aroundTool, onError }))
    if (value !== undefined && typeof value !== 'function')
      throw invalidArgument(field, shown(value), 'a function');
  if (aroundTool && options.tools === undefined)
    throw invalidArgument('aroundTool', 'no `tools`', 'the tools that it is to wrap');
  if (options.url === undefined) checkEmbedded(options);
  else checkRemote(options);
}

function checkReuse({ reuseContext, workflows }: ConnectOptions): void {
  if (reuseContext !== undefined && typeof reuseContext !== 'boolean')
    throw invalidArgument('reuseContext', shown(reuseContext), 'true or false');
  if (reuseContext && workflows === undefined)
    throw invalidArgument('reuseContext', 'no `workflows`', 'the code that is to share a context');
}

function checkEmbedded(options: EmbeddedOptions): void {
  refuseUnknown('connect with dataDir', options, [...COMMON, 'dataDir', 'node']);
  if (options.dataDir === 'memory')
    throw invalidArgument('dataDir', '"memory"', 'a directory, such as a temporary one');
}

/** Neither a key nor a URL is shown in an error, because a URL can hold a password. */
function checkRemote(options: RemoteOptions): void {
  refuseUnknown('connect with url', options, [...COMMON, 'url', 'key']);
  const { url, key } = options;
  if (!urlsIn(url).every(isBaseUrl)) {
    const expected = 'a URL such as https://skein.example.com, or an array of them';
    throw invalidArgument('url', 'a value that is not a plain HTTP or HTTPS URL', expected);
  }
  if (typeof key !== 'string' || !/^[!-~]+$/.test(key.trim())) {
    const found = key ? 'a value that is not a key' : 'no key';
    throw invalidArgument('key', found, 'an API key from `skein keys create`');
  }
}

/** `SKEIN_URL` lists several nodes with commas. */
export const urlsIn = (url: RemoteOptions['url']): readonly string[] =>
  typeof url === 'string' ? url.split(',').map((each) => each.trim()) : [url].flat();

export const isBaseUrl = (url: unknown): boolean =>
  typeof url === 'string' && /^https?:\/\/[^\s@?#,]+$/i.test(url) && URL.canParse(url);
