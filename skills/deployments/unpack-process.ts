/** The parser process in which a node decompresses one uploaded deployment. */
import { reasonOf } from '../../contracts/index.ts';
import { serveJobs } from '../../host/serve-jobs.ts';
import { decompress } from './bundles.ts';

serveJobs<string>((code) =>
  decompress(code)
    .then((value) => JSON.stringify({ value }))
    .catch((thrown: unknown) => JSON.stringify({ problem: reasonOf(thrown) })),
);
