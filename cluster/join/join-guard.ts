/** The hook through which the `cohorts` feature limits which nodes may join a cluster. */
import type { Result } from '../../contracts/index.ts';
import type { MemberLine } from '../../transport/index.ts';

/** What a joining node or group states about itself. */
export interface Applicant {
  readonly key: string;
  /** The number of nodes that it brings. */
  readonly seats: number | undefined;
  /** Salted hashes of its machine and network, if it has agreed to share them. */
  readonly place: { readonly device: string; readonly network: string } | undefined;
}

/** Why an applicant may not join. */
export interface JoinRefusal {
  readonly rule: string;
  readonly reason: string;
}

/** The member list of the inviting directory, and the members on all lists together. */
export type KnownMembers = Readonly<Record<'own' | 'all', readonly MemberLine[]>>;

/** The admission rules of a data directory, as read at one moment. */
export interface JoinGuard {
  /** What an invitation asks the joining node to disclose. */
  readonly asks: 'nodes' | 'device';
  /** Returns undefined when the applicant may join. */
  judge(applicant: Applicant, members: KnownMembers): JoinRefusal | undefined;
  /**
   * Takes the places of workers in the order of their arrival. Returns, for each, the reason why it
   * has no seat, or undefined if it has one.
   */
  judgeWorkers(places: readonly NonNullable<Applicant['place']>[]): readonly (string | undefined)[];
  /** Stores the decision for later ones. Fails with FILE_UNWRITABLE. */
  record(
    applicant: Applicant,
    refusal: JoinRefusal | undefined,
    members: KnownMembers,
  ): Result<void>;
}

/** Reads the rules of a directory, if it has any. Fails with CONFIG_INVALID or FILE_UNREADABLE. */
export type ReadJoinGuard = (dataDir: string) => Result<JoinGuard | undefined>;
