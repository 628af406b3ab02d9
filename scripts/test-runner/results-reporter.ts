/** A Vitest reporter that writes the results for the runner. Unlike Vitest's JSON report, a file's time includes loading and hooks. */
import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { Reporter, SerializedError, TestCase, TestModule, TestSuite } from 'vitest/node';
import { root } from '../run.ts';
import { STATUS_FOLDER } from './worker-status.ts';

export const RESULTS_FILE = 'results.json';

export interface TestResult {
  /** The names of the test's suites and its own, joined by ` > `. */
  readonly test: string;
  readonly tags: readonly string[];
  /** A test stays pending if its worker exits first. */
  readonly state: 'passed' | 'failed' | 'skipped' | 'pending';
  readonly errors: readonly string[];
}

export interface FileResult {
  /** Relative to the checkout. */
  readonly file: string;
  readonly ms: number;
  /** The errors of loading the file, and of the hooks of its suites. */
  readonly errors: readonly string[];
  readonly tests: readonly TestResult[];
}

export interface Results {
  readonly files: readonly FileResult[];
  readonly unhandledErrors: readonly string[];
}

/** The stack of a timeout does not contain its message. */
const textOf = ({ name, message, stack = '' }: SerializedError): string =>
  stack.includes(message) ? stack : `${name}: ${message}\n${stack}`;

function testResult(test: TestCase): TestResult {
  const { state, errors = [] } = test.result();
  return { test: test.fullName, tags: test.tags, state, errors: errors.map(textOf) };
}

function fileResult(module: TestModule): FileResult {
  const { collectDuration, duration } = module.diagnostic();
  const suites: readonly (TestModule | TestSuite)[] = [module, ...module.children.allSuites()];
  return {
    file: relative(root, module.moduleId),
    ms: collectDuration + duration,
    errors: suites.flatMap((suite) => suite.errors().map(textOf)),
    tests: [...module.children.allTests()].map(testResult),
  };
}

export default class ResultsReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    const results: Results = {
      files: modules.map(fileResult),
      unhandledErrors: unhandled.map(textOf),
    };
    writeFileSync(join(process.env[STATUS_FOLDER] ?? '', RESULTS_FILE), JSON.stringify(results));
  }
}
