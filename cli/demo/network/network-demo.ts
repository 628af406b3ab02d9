/**
 * `skein demo --network`: a cluster, the workers of four operators and a peer cluster, all as real
 * processes. It runs ordinary commands, so every figure that it prints is one that they have read.
 */
import { readdirSync } from 'node:fs';
import { ControlClient } from '../../../api/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { freePort, isListening } from '../../gateway/gateway-process.ts';
import {
  formatDuration,
  green,
  printJson,
  printLine,
  printNote,
  red,
} from '../../shared/output.ts';
import { abortOnStopSignal } from '../../shared/stop-signals.ts';
import { lineageOf } from '../../skills/lineage.ts';
import { consoleKeyOf, HTTP_PORT } from '../console-access.ts';
import type { DemoOptions } from '../demo-options.ts';
import { PROPOSER, startProposer, TERMS, writeFiles } from './set-up.ts';
import { DemoFailure, Shell } from './shell.ts';

/** The fields of a listed worker that the demo reads. */
interface ListedWorker {
  readonly node: string;
  readonly operator: string;
  readonly earned: string;
  readonly wrongIn: readonly string[];
}

const HOST = '127.0.0.1';
const CHEATER = 'eve';
const CANARY = ['ada', 'ben', CHEATER];
/** Her worker has no seat until the second cohort opens. */
const LATECOMER = 'dee';
const QUIET = { isQuiet: true };

export async function networkDemo({ json, once }: DemoOptions): Promise<number> {
  const startedMs = realPorts.clock.monotonicMs();
  const { signal, release } = abortOnStopSignal();
  const shell = new Shell(json ? () => undefined : printLine, signal);
  const proposer = await startProposer();
  try {
    writeFiles(shell, proposer);
    const facts = await new Network(shell, await freePort(HTTP_PORT)).show();
    const elapsedMs = Math.round(realPorts.clock.monotonicMs() - startedMs);
    if (json) printJson({ ok: true, elapsedMs, ...facts });
    shell.say(`\n${green('Done')} in ${formatDuration(elapsedMs)}.`);
    if (once) return 0;
    shell.say(`\nThe workers and their earnings are on the console's page of nodes:\n`);
    shell.say(`  ${facts.consoleUrl}\n`);
    shell.say(`To try more commands: npx skein --data ${shell.pathOf('.skein')} status`);
    shell.say('Press Ctrl-C to stop everything, and to delete that folder.');
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return 0;
  } catch (thrown) {
    if (signal.aborted) return 130;
    if (!(thrown instanceof DemoFailure)) throw thrown;
    if (json) printJson({ ok: false, reason: thrown.message });
    else printNote(`${red('The demo failed:')} ${thrown.message}`);
    return 1;
  } finally {
    await shell.close();
    await proposer.close();
    release();
  }
}

function expect(condition: unknown, what: string): asserts condition {
  if (!condition) throw new DemoFailure(`expected that ${what}`);
}

class Network {
  readonly #shell: Shell;
  readonly #port: number;
  readonly #url: string;
  readonly #data: string;

  constructor(shell: Shell, port: number) {
    this.#shell = shell;
    this.#port = port;
    this.#url = `http://${HOST}:${port}`;
    this.#data = shell.pathOf('.skein');
  }

  /** Returns what `--json` prints. */
  async show() {
    const { peerPort, consoleUrl } = await this.#startClusters();
    await this.#admitCanary();
    await this.#catchCheater();
    const promotion = await this.#evolve();
    const forwarded = await this.#forward(peerPort);
    const cohort = await this.#openNextCohort();
    const workers = await this.#showPay();
    return { consoleUrl, cohort, workers, promotion, forwarded };
  }

  async #startClusters() {
    const shell = this.#shell;
    shell.heading('1. Start the cluster harbour, and the peer cluster mill');
    const [harbour] = await Promise.all([
      shell.run('peers init harbour', { hidesOutput: true }),
      shell.run('peers init mill --offer hello --data mill', { hidesOutput: true }),
    ]);
    await shell.run('skills add ./slug', { hidesOutput: true });
    shell.start(`up --nodes 1 --http-port ${this.#port} --terms terms.yaml --effects effects.yaml`);
    await shell.run(`peers add --data mill harbour -- ${harbour.trim()}`, { hidesOutput: true });
    await this.#awaitPort(this.#port);
    const peerPort = await freePort(0);
    shell.start(`up --http-port ${peerPort} --data mill`);
    await shell.until('the cluster is ready', async () => (await this.#list()).ok);
    const consoleUrl = `${this.#url}/#key=${valueIn(consoleKeyOf(this.#data))}`;
    shell.say(`Follow along in the console: ${consoleUrl}`);
    return { consoleUrl, peerPort };
  }

  async #admitCanary(): Promise<void> {
    const shell = this.#shell;
    shell.heading(`2. Admit the first cohort. The worker of ${CHEATER} is told to cheat`);
    await this.#admit(CANARY);
    await shell.run('accounts deposit tenant:default 100000', { hidesOutput: true });
    await this.#createKey(LATECOMER);
    await shell.run(this.#workerCommand(LATECOMER), { exitCode: 1 });
  }

  async #catchCheater(): Promise<void> {
    const shell = this.#shell;
    shell.heading('3. Send the workers calls. A spot check catches the wrong results');
    await shell.run('run slugs.yaml --quiet');
    const caught = (await this.#workers()).filter(({ wrongIn }) => wrongIn.length > 0);
    await shell.run('dispute');
    expect(
      caught.map(({ operator }) => operator).join() === `worker/${CHEATER}`,
      `${CHEATER} alone is caught`,
    );
  }

  async #evolve() {
    const shell = this.#shell;
    shell.heading('4. Evolve the skill. The workers of all operators score each version');
    shell.say(`The proposer "${PROPOSER}" is no language model: its two answers are scripted.`);
    await shell.run(`skills evolve slug --examples examples.jsonl --model ${PROPOSER} --workers`);
    await shell.run('skills lineage slug');
    const { version, evaluation } = lineageOf('slug', this.#data).at(-1)?.said ?? {};
    expect(evaluation?.operators, 'workers have confirmed the promoted version');
    return { version, evaluation, proposer: PROPOSER };
  }

  async #forward(peerPort: number): Promise<unknown> {
    const shell = this.#shell;
    shell.heading('5. Forward a run to the peer cluster');
    await this.#awaitPort(peerPort);
    await shell.run(`peers add mill --url http://${HOST}:${peerPort}`);
    shell.write('name.json', '{"name":"harbour"}');
    const output = await shell.run('run mill:hello --input @name.json --quiet');
    await shell.run('runs --data mill');
    return JSON.parse(output);
  }

  async #openNextCohort(): Promise<string> {
    const shell = this.#shell;
    shell.heading('6. Keep the workers busy until the cohort has met its objective');
    const name = await shell.until('the next cohort opens', async () => {
      const { open, kept } = JSON.parse(await shell.run('cohort status --json', QUIET));
      if (kept.length > 0) return String(open.name);
      await shell.run('run slugs.yaml --quiet', QUIET);
      return undefined;
    });
    await shell.run('cohort status');
    await this.#admit([LATECOMER]);
    await shell.run('run slugs.yaml --quiet');
    return name;
  }

  async #showPay(): Promise<readonly ListedWorker[]> {
    const shell = this.#shell;
    shell.heading('7. The honest workers are paid, and anyone can verify the ledger');
    await shell.run('accounts');
    await shell.run('accounts export books', { hidesOutput: true });
    const books = readdirSync(shell.pathOf('books')).find((name) => name.endsWith('.books'));
    const [verdict] = (
      await shell.run(`accounts check books/${books}`, { hidesOutput: true })
    ).split('\n');
    shell.say(`  ${verdict}`);
    const workers = await this.#workers();
    for (const { operator, earned } of workers) {
      const isHonest = operator !== `worker/${CHEATER}`;
      expect(isHonest === (earned !== '0'), `${operator} is ${isHonest ? '' : 'not '}paid`);
    }
    return workers;
  }

  /** Starts a worker for each operator, and deposits its stake. */
  async #admit(operators: readonly string[]): Promise<void> {
    const shell = this.#shell;
    for (const operator of operators) {
      if (operator !== LATECOMER) await this.#createKey(operator);
      shell.start(this.#workerCommand(operator));
    }
    const admitted = await shell.until('the workers are connected', async () => {
      const isNew = ({ operator }: ListedWorker) =>
        operators.includes(operator.split('/')[1] ?? '');
      const connected = (await this.#workers()).filter(isNew);
      return connected.length === operators.length && connected;
    });
    const deposit = ({ node }: ListedWorker) =>
      shell.run(`accounts deposit stake:${node} ${10 * TERMS.stake}`, { hidesOutput: true });
    await Promise.all(admitted.map(deposit));
  }

  async #createKey(operator: string): Promise<void> {
    const key = await this.#shell.run(`keys create ${operator} --role worker`, {
      hidesOutput: true,
    });
    this.#shell.write(`${operator}.key`, key);
  }

  #workerCommand(operator: string): string {
    const cheat = operator === CHEATER ? ' --cheat 100' : '';
    return `worker ${this.#url} --key-file ${operator}.key --data ${operator} --concurrency 1${cheat}`;
  }

  #awaitPort(port: number): Promise<unknown> {
    return this.#shell.until(`port ${port} is open`, () => isListening(HOST, port));
  }

  #list() {
    return new ControlClient(this.#data).get<readonly ListedWorker[]>('/v1/workers');
  }

  async #workers(): Promise<readonly ListedWorker[]> {
    const listed = await this.#list();
    if (!listed.ok) throw new DemoFailure(listed.error.message);
    return listed.value.toSorted((a, b) => a.operator.localeCompare(b.operator));
  }
}
