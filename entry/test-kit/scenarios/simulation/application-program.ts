/** The program of the nodes in an application's scenario. They execute the application's real bundles. */
import type { SkillPackage } from '../../../../contracts/index.ts';
import { NODE_FEATURES } from '../../../../features/index.ts';
import { startNodeWith } from '../../../../runtime/index.ts';
import { vmSandbox } from '../../workflows/vm-sandbox.ts';
import type { Program } from './cluster.ts';
import { fakeServices } from './fake-services.ts';
import type { OwnCode } from './own-code.ts';
import { type VmHostParts, vmHost } from './vm-host.ts';

export interface ApplicationParts
  extends VmHostParts,
    Required<Pick<Program, 'onActivation' | 'onServiceHit'>> {
  readonly own: OwnCode;
  readonly builtIns: readonly SkillPackage[];
}

export function applicationProgram(parts: ApplicationParts): Program {
  const { own, code, builtIns, onActivation, onServiceHit } = parts;
  const sandbox = vmSandbox({
    compile: ({ source }) => code.scriptOf({ source, entry: 'workflow' }),
    newContext: () => code.newContext(),
  });
  return {
    start: (options, ports) => startNodeWith(NODE_FEATURES, options, ports),
    sandbox,
    packages: builtIns,
    host: () => vmHost(parts),
    http: () => fakeServices(own),
    onActivation,
    onServiceHit,
  };
}
