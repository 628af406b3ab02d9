/** The signers that a node trusts: the cluster's, or else those of its own file. */
import { readTrustedSigners, type TrustedSigner, type TrustFile } from '../../skills/index.ts';

export class NodeTrust {
  readonly #file: TrustFile | undefined;
  #text: string | null | undefined;
  #shared: readonly TrustedSigner[] | undefined;
  #signers: readonly TrustedSigner[] = [];

  constructor(file: TrustFile | undefined) {
    this.#file = file;
    this.#combine();
    file?.onChange(() => this.#combine());
  }

  readonly signers = (): readonly TrustedSigner[] => this.#signers;

  /**
   * Takes the cluster's signers file: null if it has none, undefined to use the node's own.
   * @returns whether that is a change
   */
  follow(text: string | null | undefined): boolean {
    if (text === this.#text) return false;
    const read = text ? readTrustedSigners(text, 'signers') : undefined;
    this.#text = text;
    this.#shared = text === undefined ? undefined : read?.ok ? read.value.signers : [];
    this.#combine();
    return true;
  }

  /** An unsandboxed skill has all the privileges of the node, so the node's own file must allow it too. */
  #combine(): void {
    const own = this.#file?.trust().signers ?? [];
    const allows = (keyid: string, skill: string): boolean =>
      own.some((signer) => signer.keyid === keyid && signer.withoutSandbox.includes(skill));
    this.#signers =
      this.#shared?.map((signer) => ({
        ...signer,
        withoutSandbox: signer.withoutSandbox.filter((skill) => allows(signer.keyid, skill)),
      })) ?? own;
  }
}
