/** A node in a process of its own, which a test can kill. Its argument is the JSON of its options. */
import { valueIn } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';

const node = valueIn(await startNode(JSON.parse(process.argv[2] ?? '{}')));
process.on('disconnect', () => process.exit(0));
process.send?.(node.id);
