/** The process that serves the HTTP API of a data directory, and reports each chaos experiment instead of running it. */
import { replaceDeclarations } from './replace-declarations.ts';
import { handovers, STAND_INS } from './stand-ins.ts';

const RUNNER = 'api/experiments/run-experiment.ts';
await replaceDeclarations({
  [RUNNER]: {
    runExperiment: (original) => {
      const standIn = STAND_INS[RUNNER].runExperiment(original) as typeof original;
      return async (options) => standIn(options);
    },
    // The route would otherwise wait for the experiment's first report.
    reportsIn: () => () => ({ includes: () => true }),
  },
});
const { startGateway } = await import('../../../../api/http/index.ts');
const { valueIn } = await import('../../../../contracts/index.ts');

const [dataDir] = process.argv.slice(2);
const { url } = valueIn(await startGateway({ dataDir, host: '127.0.0.1', port: 0 }));

process.on('disconnect', () => process.exit());
process.on('message', async ({ key, body }: { key: string; body: object }) => {
  handovers.length = 0;
  const { status } = await fetch(`${url}/v1/experiments`, {
    method: 'POST',
    headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  process.send(JSON.stringify([status, handovers]));
});
