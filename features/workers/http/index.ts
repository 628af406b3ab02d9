/** The HTTP routes of the workers feature: the connections of workers, and their list. */
import Type from 'typebox';
import { type HttpExtension, type Operation, operation } from '../../../api/http/index.ts';
import { success } from '../../../contracts/index.ts';
import { type ConnectedWorker, WORKER_PATH, WorkerSchema } from '../protocol.ts';
import { WorkerGateway } from './worker-gateway.ts';

const LIST_WORKERS: Operation = operation('listWorkers', {
  method: 'GET',
  path: '/v1/workers',
  role: 'operator',
  status: 200,
  isCostly: true,
  summary: 'Lists the workers that are connected to the cluster.',
  answer: Type.Object({ workers: Type.Array(WorkerSchema) }),
  handle: async ({ node }) => {
    const workers = await node.get<readonly ConnectedWorker[]>('/v1/workers');
    return workers.ok ? success({ workers: workers.value }) : workers;
  },
});

export const http: HttpExtension = {
  operations: [LIST_WORKERS],
  mount: (context) => {
    const gateway = new WorkerGateway(context);
    return {
      socketRoutes: [{ path: WORKER_PATH, handle: (exchange) => gateway.connect(exchange) }],
    };
  },
};
