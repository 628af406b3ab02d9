/** `npm run drill -- turncoat DATA [INVITATION]`: a real node that joins your cluster, and answers `hello` wrongly for names that begin with Eve. */
import { valueIn } from '../../contracts/index.ts';
import { startNode } from '../../start.ts';
import { FALSE_HELLO, tamperedNode } from '../support/tampered-node.ts';

const [dataDir = 'memory', join] = process.argv.slice(2);
const options = { dataDir, threads: 1, cluster: { join, labels: { role: 'turncoat' } } };
const node = valueIn(await startNode(options, tamperedNode('hello', FALSE_HELLO)));
console.log(`${node.id} has the label role=turncoat, and lies to Eve. Ctrl-C ends it.`);
