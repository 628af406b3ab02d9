/**
 * Computes the root from a leaf and its proof, by the recursive definition in RFC 6962, 2.1.1. It
 * shares no code with Skein.
 */
import { hash } from 'node:crypto';

export function rootBy(leaf: string, at: number, size: number, proof: readonly string[]): string {
  if (size === 1) return proof.length === 0 ? hash('sha256', `\0${leaf}`) : '';
  const split = 2 ** Math.ceil(Math.log2(size) - 1);
  const [below, other] = [proof.slice(0, -1), proof.at(-1)];
  const both =
    at < split
      ? `${rootBy(leaf, at, split, below)}${other}`
      : `${other}${rootBy(leaf, at - split, size - split, below)}`;
  return hash('sha256', Buffer.from(`01${both}`, 'hex'));
}
