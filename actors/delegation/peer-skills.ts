/**
 * Caches which skills the other nodes have. A node is asked again when its skills digest changes.
 */

import { satisfies, validRange } from 'semver';
import type { MemberReport } from '../../cluster/index.ts';
import {
  equivalentHashes,
  failure,
  type NodeId,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { delegateOf } from './delegate-ref.ts';
import { checkSkillCard, checkSkillNames, type SkillName, skillKey } from './task.ts';

interface Known {
  readonly digest: string;
  readonly skills: ReadonlySet<string>;
}

const ASK_MS = 2_000;
/** The maximum number of nodes that are asked for a skill that this node lacks. */
const ASKED_MAX = 16;

export class PeerSkills {
  readonly #system: ActorSystem;
  readonly #members: () => readonly MemberReport[];
  readonly #known = new Map<NodeId, Known>();

  constructor(system: ActorSystem, members: () => readonly MemberReport[]) {
    this.#system = system;
    this.#members = members;
  }

  async holds(node: NodeId, skill: SkillName): Promise<boolean> {
    const digest = this.#members().find((member) => member.node === node)?.facts.skills ?? '';
    const known = this.#known.get(node);
    const current = known?.digest === digest ? known : await this.#ask(node, digest);
    return current?.skills.has(skillKey(skill)) ?? false;
  }

  /**
   * Returns the name under which a node holds a skill, if it does. A node of another release holds
   * the same built-in skill under another hash.
   */
  async heldAs(node: NodeId, skill: SkillName): Promise<SkillName | undefined> {
    if (await this.holds(node, skill)) return skill;
    const held = this.#known.get(node)?.skills;
    return equivalentHashes(skill.contentHash)
      .map((contentHash) => ({ ...skill, contentHash }))
      .find((name) => held?.has(skillKey(name)));
  }

  /** Returns whether a node has answered the latest request for its skills. */
  hasAnswered(node: NodeId): boolean {
    return this.#known.has(node);
  }

  /** Explains why `heldAs` has just found nothing. */
  whyNotHeld(node: NodeId, { name, version }: SkillName): string {
    if (!this.hasAnswered(node)) return `${node} does not answer`;
    const prefix = skillKey({ name, version, contentHash: '' });
    const held = [...(this.#known.get(node)?.skills ?? [])];
    return held.some((key) => key.startsWith(prefix))
      ? `${node} has ${name}@${version} with different content`
      : `${node} does not have the skill`;
  }

  /**
   * Finds a skill on another node. The package has no source, because it is executed there. Fails
   * with SKILL_NOT_FOUND.
   */
  async find(wanted: string): Promise<Result<SkillPackage>> {
    const { node: self } = this.#system;
    const others = this.#members().filter(({ node }) => node !== self);
    const answers = await Promise.all(
      others
        .slice(0, ASKED_MAX)
        .map(({ node }) =>
          this.#system.ask(delegateOf(this.#system, node), 'find', wanted, { timeoutMs: ASK_MS }),
        ),
    );
    for (const answer of answers) {
      const found = answer.kind === 'answered' ? (answer.value as Result<unknown> | null) : null;
      const card = found?.ok ? checkSkillCard(found.value) : undefined;
      if (card?.ok && isWanted(card.value.manifest, wanted))
        return success({ ...card.value, source: '' });
    }
    return failure('SKILL_NOT_FOUND', { skill: wanted });
  }

  /** Drops the cache entry of a node that is gone. */
  forget(node: NodeId): void {
    this.#known.delete(node);
  }

  async #ask(node: NodeId, digest: string): Promise<Known | undefined> {
    const asked = this.#system.ask(delegateOf(this.#system, node), 'skills', undefined, {
      timeoutMs: ASK_MS,
    });
    const answer = await asked;
    const checked = answer.kind === 'answered' ? checkSkillNames(answer.value) : undefined;
    if (!checked) return void this.#known.delete(node);
    // A malformed list counts as an empty one.
    const names = checked.ok ? checked.value : [];
    const known = { digest, skills: new Set(names.map(skillKey)) };
    this.#known.set(node, known);
    return known;
  }
}

/**
 * Keeps a node from substituting one skill for another. `wanted` is `name`, `name@1.2.3` or
 * `name@^1.2`.
 */
function isWanted({ name, version }: SkillPackage['manifest'], wanted: string): boolean {
  const at = wanted.lastIndexOf('@');
  if (at <= 0) return name === wanted;
  const range = validRange(wanted.slice(at + 1));
  return name === wanted.slice(0, at) && range !== null && satisfies(version, range);
}
