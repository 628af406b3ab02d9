/** Opens a worker's connection to the HTTP API of a cluster. */
import type { Agent } from 'node:http';
import { WebSocket } from 'ws';
import type { RemoteApi } from '../../../api/index.ts';
import { type ByteStream, type Failure, type Result, success } from '../../../contracts/index.ts';
import { webSocketAgent } from '../../../host/index.ts';
import { WORKER_PATH } from '../protocol.ts';
import { CHUNK_BYTES } from '../websocket-stream.ts';

const HANDSHAKE_MS = 30_000;

/** Fails with API_UNREACHABLE, or with the error that the HTTP API reports. */
export function connectTo(api: RemoteApi): Promise<Result<ByteStream>> {
  const { headers: _, ...tls } = api.credentials();
  return webSocketAgent(api.url, tls).then(
    (agent) => open(api, agent),
    (thrown: unknown) => api.failureOfThrown(thrown),
  );
}

function open(api: RemoteApi, agent: Agent | undefined): Promise<Result<ByteStream>> {
  const { promise, resolve } = Promise.withResolvers<Result<ByteStream>>();
  const socket = new WebSocket(`${api.url.replace(/^http/, 'ws')}${WORKER_PATH}`, {
    ...api.credentials(),
    agent,
    handshakeTimeout: HANDSHAKE_MS,
    maxPayload: CHUNK_BYTES,
    perMessageDeflate: false,
  });
  socket.on('error', (thrown) => resolve(api.failureOfThrown(thrown)));
  socket.once('unexpected-response', async (_request, response) => {
    const failed = await api.failureOf(response).catch((thrown) => api.failureOfThrown(thrown));
    resolve(isPlainRequest(failed) ? api.unreachable(NOT_UPGRADED) : failed);
    socket.terminate();
  });
  socket.once('open', () => {
    // The challenge may arrive with the response, before anything listens.
    socket.pause();
    resolve(success(streamOf(socket)));
  });
  return promise;
}

const NOT_UPGRADED =
  'the URL has a wrong path, or a proxy did not forward the request as a WebSocket';

/** Whether the API has taken the request for an ordinary one, to which a worker has no access. */
const isPlainRequest = ({ error }: Failure): boolean =>
  error.code === 'ROLE_MISSING' && error.message.endsWith('has the role worker');

function streamOf(socket: WebSocket): ByteStream {
  return {
    write: (bytes) => {
      for (let at = 0; at < bytes.byteLength; at += CHUNK_BYTES)
        socket.send(bytes.subarray(at, at + CHUNK_BYTES), () => undefined);
    },
    onData: (receive) => {
      socket.on('message', (data) => receive(data as Buffer));
      socket.resume();
    },
    onClose: (closed) => void socket.once('close', () => closed()),
    close: () => socket.terminate(),
  };
}
