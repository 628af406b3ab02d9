/** The HTTP routes of the workers feature: the connections of workers, and their list. */
import Type from 'typebox';
import {
  type DescribedRoute,
  type HttpExtension,
  type Operation,
  operation,
  PROBLEM_RESPONSES,
} from '../../../api/http/index.ts';
import { success } from '../../../contracts/index.ts';
import { type ListedWorker, StatementSchema, WORKER_PATH, WorkerSchema } from '../protocol.ts';
import { WorkerGateway } from './worker-gateway.ts';

const ListedSchema = Type.Object({
  ...WorkerSchema.properties,
  ...Type.Partial(StatementSchema).properties,
});

const LIST_WORKERS: Operation = operation('listWorkers', {
  method: 'GET',
  path: '/v1/workers',
  role: 'operator',
  status: 200,
  isCostly: true,
  summary: 'Lists the workers that are connected to the cluster, with their earnings.',
  answer: Type.Object({ workers: Type.Array(ListedSchema) }),
  handle: async ({ node }) => {
    const workers = await node.get<readonly ListedWorker[]>('/v1/workers');
    return workers.ok ? success({ workers: workers.value }) : workers;
  },
});

const CONNECT_WORKER: DescribedRoute = {
  method: 'GET',
  path: WORKER_PATH,
  role: 'worker',
  operationId: 'connectWorker',
  summary: 'Connects a worker over a WebSocket. The messages are private to `skein worker`.',
  responses: { 101: { description: 'The connection is now a WebSocket.' }, ...PROBLEM_RESPONSES },
};

export const http: HttpExtension = {
  operations: [LIST_WORKERS],
  describedRoutes: [CONNECT_WORKER],
  mount: (context) => {
    const gateway = new WorkerGateway(context);
    return {
      socketRoutes: [{ path: WORKER_PATH, handle: (exchange) => gateway.connect(exchange) }],
    };
  },
};
