/** The records, logs and page of one commit's evidence. */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { writeFileDurably } from '../../store/index.ts';
import { root } from '../run.ts';
import type { Attempt, Step, StepRecord } from './steps.ts';

export class EvidenceFolder {
  readonly #path: string;

  constructor(commit: string, parent: string = join(root, 'release/evidence')) {
    this.#path = join(parent, commit.slice(0, 12));
  }

  get pageFile(): string {
    return this.#fileOf('evidence.html');
  }

  read({ id }: Step): StepRecord {
    const file = join(this.#path, `${id}.json`);
    return fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : { attempts: [] };
  }

  /** An explanation does not cover a later failure. */
  add(step: Step, attempt: Attempt): void {
    const { attempts, explanation } = this.read(step);
    this.#write(step, {
      attempts: [...attempts, attempt],
      ...(attempt.isPassed && { explanation }),
    });
  }

  explain(step: Step, explanation: string): void {
    this.#write(step, { ...this.read(step), explanation });
  }

  nextLogOf(step: Step): string {
    return this.#fileOf(`${step.id}.${this.read(step).attempts.length + 1}.log`);
  }

  /** @returns the file */
  writePage(html: string): string {
    writeFileDurably(this.pageFile, html);
    return this.pageFile;
  }

  #write({ id }: Step, record: StepRecord): void {
    writeFileDurably(this.#fileOf(`${id}.json`), `${JSON.stringify(record)}\n`);
  }

  /** Creates the file's folder. */
  #fileOf(name: string): string {
    const file = join(this.#path, name);
    fs.mkdirSync(dirname(file), { recursive: true });
    return file;
  }
}
