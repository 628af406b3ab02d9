/**
 * Risk tiers. Low-risk actions run directly, medium needs one approver, and high needs two
 * approvers and `release.high`.
 */
export const RISKS = ['low', 'medium', 'high'] as const;
export type Risk = (typeof RISKS)[number];

export const isRisk = (text: string): text is Risk => (RISKS as readonly string[]).includes(text);

export const highestRisk = (risks: readonly Risk[]): Risk =>
  RISKS[Math.max(0, ...risks.map((risk) => RISKS.indexOf(risk)))] ?? 'low';
