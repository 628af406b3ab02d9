/** The hash by which a signed claim names its call. */
import { hashOf, type Question } from '../../actors/index.ts';

/** It covers the key order that the skill saw. Otherwise, reordering the input could prove a correct result wrong. */
export function questionHash(question: Question): string {
  const { input, tape } = question;
  if (!tape.keepsOrder) return hashOf(question);
  const answers = tape.effects.map(({ answer }) => (answer?.ok ? answer.value : null));
  return hashOf([question, JSON.stringify([input, answers])]);
}
