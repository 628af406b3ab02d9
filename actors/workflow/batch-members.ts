/** Tells the host of a deployment's lane which package each activation is of, and sends each module once. */
import type { Activation, SkillPackage, TenantId } from '../../contracts/index.ts';
import { type BatchMember, principalOf, withoutMap } from '../../sandbox/index.ts';
import type { Invocation } from '../execution.ts';
import type { Member } from './deployment-group.ts';

interface OfMember {
  readonly activation: Activation;
  readonly member: Member | undefined;
}

type Described = Pick<Invocation, 'entry' | 'packages'> & {
  readonly activations: readonly Activation[];
};

export class BatchMembers {
  /** The modules that the host has, unless it has been replaced. */
  readonly #sent = new Set<string>();

  /** Returns the activations of a batch, and what its call needs if they are of a deployment's lane. */
  describe(batch: readonly OfMember[], tenant: TenantId): Described {
    const packages: SkillPackage[] = [];
    const members: BatchMember[] = [];
    const activations = batch.map(({ activation, member }) => {
      if (!member) return activation;
      const { skill, module } = member;
      if (!packages.includes(skill)) {
        const isDue = !this.#sent.has(module);
        this.#sent.add(module);
        packages.push(skill);
        const principal = principalOf(skill, tenant);
        const source = isDue && { source: withoutMap(skill.source) };
        members.push({ name: skill.manifest.name, principal, module, ...source });
      }
      return { ...activation, member: packages.indexOf(skill) };
    });
    if (members.length === 0) return { activations };
    return { activations, packages, entry: { kind: 'workflow', members } };
  }

  /** Sends a module again with its next activation, because one has found no instance or has failed. */
  forget(member: Member | undefined): void {
    if (member) this.#sent.delete(member.module);
  }
}
