/** Copies a JetStream stream into a file and reads it back. The file has one line of JSON for the stream, then one for each message. */
import fs from 'node:fs';
import { dirname } from 'node:path';
import {
  JetStreamApiCodes,
  JetStreamApiError,
  type JetStreamManager,
  jetstreamManager,
  type MsgRequest,
  type StreamConfig,
} from '@nats-io/jetstream';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import type { Nats } from '../../transport/index.ts';
import { syncFolder } from '../sqlite/database-file.ts';
import { isDelete } from './bucket.ts';
import { retryingDuringReloads } from './reloads.ts';

/** The content of an exported stream. */
export interface StreamExport {
  readonly replicas: number;
  /** In the order of the stream. */
  readonly messages: readonly {
    readonly subject: string;
    readonly data: Buffer;
    readonly isDelete: boolean;
  }[];
}

/** Operations on whole streams. Each fails with NATS_FAILED. */
export interface StreamExports {
  /** Returns undefined for a stream that does not exist. */
  readonly configOf: (stream: string) => Promise<Result<StreamConfig | undefined>>;
  /** Fails while a connected client consumes the stream. */
  readonly refuseIfRead: (stream: string) => Promise<Result<void>>;
  /** The file is complete and durable when it appears under its name. */
  readonly save: (
    stream: string,
    file: string,
    onMessage: (count: number) => void,
  ) => Promise<Result<void>>;
  readonly delete: (stream: string) => Promise<Result<unknown>>;
}

const TIMEOUT_MS = 20_000;
const NEWLINE = 10;

/** Exports and deletes streams over a connection that may manage them. */
export function streamExports(nats: Nats): StreamExports {
  const on = async <T>(stream: string, work: (jsm: JetStreamManager) => Promise<T>) => {
    try {
      const options = { timeout: TIMEOUT_MS, checkAPI: false };
      const connection = retryingDuringReloads(nats.connection);
      return success(await work(await jetstreamManager(connection, options)));
    } catch (thrown) {
      return failure('NATS_FAILED', { reason: `stream ${stream}: ${reasonOf(thrown)}` });
    }
  };
  return {
    configOf: (stream) => on(stream, (jsm) => configOf(jsm, stream)),
    refuseIfRead: (stream) => on(stream, (jsm) => refuseIfRead(jsm, stream)),
    save: (stream, file, onMessage) => on(stream, (jsm) => save(jsm, stream, file, onMessage)),
    delete: (stream) => on(stream, (jsm) => jsm.streams.delete(stream)),
  };
}

async function configOf(jsm: JetStreamManager, stream: string): Promise<StreamConfig | undefined> {
  try {
    return (await jsm.streams.info(stream)).config;
  } catch (thrown) {
    const code = thrown instanceof JetStreamApiError ? thrown.code : undefined;
    if (code === JetStreamApiCodes.StreamNotFound) return undefined;
    throw thrown;
  }
}

async function refuseIfRead(jsm: JetStreamManager, stream: string): Promise<void> {
  for await (const { push_bound: isBound, num_waiting: waiting } of jsm.consumers.list(stream)) {
    if (isBound || waiting > 0)
      throw new Error('nodes of an older release still use it. Stop all of them, then start again');
  }
}

async function save(
  jsm: JetStreamManager,
  stream: string,
  file: string,
  onMessage: (count: number) => void,
): Promise<void> {
  const { config, state } = await jsm.streams.info(stream);
  makeFolder(dirname(file));
  const descriptor = fs.openSync(`${file}.partial`, 'w', 0o600);
  const writeLine = (value: object) => fs.writeFileSync(descriptor, `${JSON.stringify(value)}\n`);
  try {
    writeLine({ replicas: config.num_replicas });
    for (let count = 0, seq = state.first_seq; count < state.messages; count++) {
      const next = { seq, next_by_subj: '>' } as MsgRequest;
      const message = await jsm.streams.getMessage(stream, next);
      if (!message) throw new Error(`only ${count} of ${state.messages} messages can be read`);
      const data = Buffer.from(message.data).toString('base64');
      writeLine({ subject: message.subject, data, isDelete: isDelete(message.header) });
      seq = message.seq + 1;
      onMessage(count + 1);
    }
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
  fs.renameSync(`${file}.partial`, file);
  syncFolder(file);
  syncFolder(dirname(file));
}

/** Reads a file that `save` wrote. @throws what the file system threw, or a SyntaxError */
export function readStreamExport(file: string): StreamExport {
  // The whole file can be longer than the longest string.
  const bytes = fs.readFileSync(file);
  const lines: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const found = bytes.indexOf(NEWLINE, at);
    const end = found < 0 ? bytes.length : found;
    lines.push(bytes.toString('utf8', at, end));
    at = end + 1;
  }
  const [head, ...messages] = lines.map((line) => JSON.parse(line));
  return {
    replicas: head.replicas,
    messages: messages.map((each) => ({ ...each, data: Buffer.from(each.data, 'base64') })),
  };
}
