/** Words the decision of a guard, for the console and the CLI. */

const VERBS: Readonly<Record<string, string>> = {
  pass: 'passed',
  rewrite: 'rewrote',
  block: 'blocked',
  hold: 'held',
  approved: 'released',
};

interface Decision {
  readonly verdict: string;
  readonly on: string;
  readonly tool?: string | undefined;
  readonly reason?: string | undefined;
}

/** Returns what a guard has done, such as "blocked a result of read_page: it gives instructions". */
export function guardDecisionText({ verdict, on, tool, reason }: Decision): string {
  const subject = `${on === 'answer' ? 'an' : 'a'} ${on}${tool === undefined ? '' : ` of ${tool}`}`;
  const why = verdict === 'approved' ? ' after its approval' : reason ? `: ${reason}` : '';
  return `${VERBS[verdict] ?? verdict} ${subject}${why}`;
}
