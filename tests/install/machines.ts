/** Users' machines with the Node versions and the artifacts that `artifacts.ts` has prepared. */
import { inject } from 'vitest';
import { userMachine } from '../support/user-machine.ts';

export const artifacts = inject('artifacts');

export function machineWithNode(major: number) {
  const node = artifacts.nodes[major];
  const machine = userMachine(node.file);
  const create = () => {
    const command = ['npx', '--yes', `--package=${artifacts.createSkein}`, 'create-skein'];
    return machine.run([...command, 'my app', '--skein', artifacts.tarball], { cwd: machine.home });
  };
  return { ...machine, node, create };
}
