/** Starts a server with two tenants, whose runs each take three steps in this process. */
import { APP, connectedAsPlatform } from '../../runs/parts/application.ts';
import { type Context, startRestateServices } from '../../runs/parts/restate.ts';
import type { Endpoint, Progress } from './senders.ts';

export interface System {
  readonly busy: Endpoint;
  readonly quiet: Endpoint;
  /** A part of the server's command line. */
  readonly command: string;
}

/** `onFinished` is called when the last step of a run executes. */
export type StartSystem = (
  cleanup: AsyncDisposableStack,
  onFinished: (id: string) => void,
) => Promise<System>;

const STEPS = 3;
const WORKFLOW = `import { workflow } from 'skein/workflow';
export default workflow('flow', async (ctx, progress) => {
  for (let step = 0; step < ${STEPS}; step++) progress = await ctx.call('step', progress);
});`;

function takeStep({ id, step }: Progress, onFinished: (id: string) => void): Progress {
  if (step === STEPS - 1) onFinished(id);
  return { id, step: step + 1 };
}

export const startSkein: StartSystem = async (cleanup, onFinished) => {
  const { connect }: typeof import('../../../../entry/app.ts') = await import(APP);
  const { workflows: _, ...node } = await connectedAsPlatform(cleanup, {});
  const run = (progress: Progress): Progress => takeStep(progress, onFinished);
  const platform = cleanup.use(
    await connect({ ...node, tools: { step: { isPublic: true, effects: 'idempotent', run } } }),
  );
  const endpointOf = async (name: string): Promise<Endpoint> => {
    const tenant = platform.tenant(name);
    await tenant.configure({});
    await tenant.deploy({ files: { 'flow.ts': WORKFLOW } });
    const { key } = await tenant.createKey('bench', { role: 'runner' });
    return { kind: 'skein', app: APP, url: platform.url, key };
  };
  return {
    busy: await endpointOf('busy'),
    quiet: await endpointOf('quiet'),
    command: '--http-port',
  };
};

export const startRestate: StartSystem = async (cleanup, onFinished) => {
  const flow = async (ctx: Context, input: Progress): Promise<void> => {
    let progress = input;
    for (let step = 0; step < STEPS; step++)
      progress = await ctx.run('step', () => takeStep(progress, onFinished));
  };
  const port = await startRestateServices(cleanup, ['busy', 'quiet'], flow);
  const endpointOf = (service: string): Endpoint => ({ kind: 'restate', port, service });
  return { busy: endpointOf('busy'), quiet: endpointOf('quiet'), command: 'restate-server' };
};
