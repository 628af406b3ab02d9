/** Summarises Vitest's JSON reports: what was skipped, the counts for each project, and what failed. */

interface TestResult {
  readonly status: string;
  readonly fullName: string;
  readonly tags?: readonly string[];
  readonly failureMessages?: readonly string[];
}

export interface FileResult {
  readonly name: string;
  readonly status: string;
  readonly message: string;
  readonly assertionResults: readonly TestResult[];
}

type Counts = Record<'passed' | 'failed' | 'skipped', number>;

const FAILURE_LINES_MAX = 20;
const noCounts = (): Counts => ({ passed: 0, failed: 0, skipped: 0 });
const describeCounts = ({ passed, failed, skipped }: Counts): string =>
  `${String(passed).padStart(5)} passed ${String(failed).padStart(4)} failed ${String(skipped).padStart(4)} skipped`;

/** Keeps enough of each message that the end of a long log still says what went wrong. */
const indented = (messages: readonly string[]): readonly string[] =>
  messages
    .flatMap((message) => message.split('\n').filter((line) => !line.includes('/node_modules/')))
    .slice(0, FAILURE_LINES_MAX)
    .map((line) => `      ${line.slice(0, 200)}`);

export class TestReport {
  readonly #counts = new Map<string, Counts>();
  readonly #total = noCounts();
  readonly #skipped: string[] = [];
  readonly #failed: string[] = [];

  /** @param label replaces the project's name in the counts */
  add({ name, status, message, assertionResults }: FileResult, label?: string): void {
    const [, path = name, project = 'other'] = /\/(tests\/([^/]+)\/.*)/.exec(name) ?? [];
    const place = label === undefined ? path : `${path} (${label})`;
    const counts = this.#counts.get(label ?? project) ?? noCounts();
    this.#counts.set(label ?? project, counts);
    for (const test of assertionResults) {
      const outcome =
        test.status === 'passed' || test.status === 'failed' ? test.status : 'skipped';
      counts[outcome]++;
      this.#total[outcome]++;
      if (outcome === 'skipped') this.#skipped.push(`  ${place}: ${test.fullName}`);
      if (outcome === 'failed')
        this.#failed.push(`  ${place}: ${test.fullName}`, ...indented(test.failureMessages ?? []));
    }
    if (status === 'failed' && !assertionResults.some((test) => test.status === 'failed'))
      this.#failed.push(
        `  ${place}: failed outside its tests (see FAIL above)`,
        ...indented([message]),
      );
  }

  toString(): string {
    const section = (title: string, lines: readonly string[]): readonly string[] =>
      lines.length === 0 ? [] : [title, ...lines];
    const counts = [...this.#counts]
      .sort(([one], [other]) => one.localeCompare(other))
      .map(([project, each]) => `${project.padEnd(13)} ${describeCounts(each)}`);
    return [
      ...section('skipped:', this.#skipped),
      ...counts,
      ...section('failed:', this.#failed),
      `${'all'.padEnd(13)} ${describeCounts(this.#total)}`,
    ].join('\n');
  }
}
