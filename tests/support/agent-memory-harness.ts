/** A node with agent memory and a scripted model named `judge`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type Json, type TenantId, valueIn } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import { type ModelServer, startModelServer } from '../../entry/test-kit/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';

export interface MemoryHarness {
  readonly dataDir: string;
  readonly node: SkeinNode;
  /** Produces the model's responses. */
  says: (asked: { readonly text: string }) => string;
  readonly start: () => Promise<void>;
  readonly restart: () => Promise<void>;
  readonly end: () => Promise<void>;
  readonly run: (skill: string, input: Json, agents?: string[]) => ReturnType<SkeinNode['execute']>;
  readonly recall: (agent: string, goal: string, limit?: number) => Promise<string[]>;
}

export function memoryHarness(): MemoryHarness {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-memory-'));
  let models: ModelServer;
  let node: SkeinNode;
  const open = async (): Promise<void> => {
    const judge = { url: models.url, privateAddresses: true, perMinute: 10_000 };
    const log = { level: 'silent', format: 'json' } as const;
    node = valueIn(
      await startNode({ dataDir, threads: 1, warmHosts: 0, log, effects: { llm: { judge } } }),
    );
  };
  const harness: MemoryHarness = {
    dataDir,
    get node() {
      return node;
    },
    says: () => 'none',
    start: async () => {
      models = await startModelServer((asked) => harness.says(asked));
      await open();
      // The first text loads the embedding model, which on a busy machine takes longer than a
      // skill's time limit.
      await node.memories.remember(
        { tenant: 'warm-up' as TenantId, agent: 'a' },
        { text: 'Hello.' },
      );
    },
    restart: async () => {
      await node.close();
      await open();
    },
    end: async () => {
      await node?.close();
      await models?.close();
      rmSync(dataDir, { recursive: true, force: true });
    },
    run: (skill, input, agents = ['support']) => {
      const grants = { memory: { agents }, llm: { models: ['judge'] } };
      return node.execute({ target: { kind: 'skill', skill }, input, grants });
    },
    recall: async (agent, goal, limit = 10) => {
      const { facts } = valueIn(
        await node.query({ kind: 'relevant-memories', agent, goal, limit }),
      );
      return facts.map(({ text }) => text);
    },
  };
  return harness;
}

/** Reads the prompt of the `remember` skill: the new fact, and the numbered facts that it is compared with. */
export function promptIn(text: string): { fact: string; candidates: readonly string[] } {
  const [list = '', fact = ''] = text.split('\n\nThe new fact: ');
  const candidates = [...list.matchAll(/^\d+\. +(.*)$/gm)].map(([, each = '']) => each);
  return { fact, candidates };
}

/** One thread computes all embeddings. With more writers at once, calls on a busy machine reach their deadline in its queue. */
const CONCURRENT_WRITERS = 10;

interface Dialogue {
  readonly said: readonly { readonly text: string; readonly replaces?: readonly number[] }[];
  readonly questions: readonly string[];
  readonly old: readonly number[];
}

/**
 * Gives one agent all dialogues, interleaved, and checks Skein's two responsibilities: the search
 * shows each outdated fact to the model, and a replaced fact is deleted while all others remain.
 * The model's choice is not measured: it records its prompt and answers "none", and the caller
 * names the replaced facts by ID.
 * @returns the number of outdated facts
 */
export async function expectDialoguesToReplace(
  harness: MemoryHarness,
  dialogues: readonly Dialogue[],
): Promise<number> {
  const shown = new Map<string, readonly string[]>();
  harness.says = ({ text }) => {
    const { fact, candidates } = promptIn(text);
    shown.set(fact, candidates);
    return 'none';
  };
  const ids = new Map<string, string>();
  const notShown: string[] = [];
  const tell = async ({ said }: Dialogue, turn: number): Promise<void> => {
    const { text, replaces = [] } = said[turn] ?? {};
    if (text === undefined) return;
    const outdated = replaces.map((at) => said[at]?.text ?? '');
    const replacedIds = outdated.map((each) => ids.get(each) ?? '');
    const input = { agent: 'support', model: 'judge', text, replaces: replacedIds };
    const { id } = valueIn(await harness.run('remember', input)) as { readonly id: string };
    ids.set(text, id);
    notShown.push(...outdated.filter((each) => !shown.get(text)?.includes(each)));
  };
  const turns = Math.max(...dialogues.map(({ said }) => said.length));
  for (let turn = 0; turn < turns; turn++)
    for (let from = 0; from < dialogues.length; from += CONCURRENT_WRITERS)
      await Promise.all(
        dialogues.slice(from, from + CONCURRENT_WRITERS).map((each) => tell(each, turn)),
      );
  expect(notShown, 'outdated facts that the model was not shown').toEqual([]);

  const gone = new Set(dialogues.flatMap(({ said, old }) => old.map((at) => said[at]?.text)));
  const query = {
    kind: 'relevant-memories',
    agent: 'support',
    limit: 1_000,
    maxTokens: 1e6,
  } as const;
  const known = valueIn(await harness.node.query(query)).facts.map(({ text }) => text);
  const kept = dialogues.flatMap(({ said }) => said).filter(({ text }) => !gone.has(text));
  expect(known.toSorted()).toEqual(kept.map(({ text }) => text).toSorted());
  for (const question of dialogues.flatMap(({ questions }) => questions)) {
    const recalled = await harness.recall('support', question, 50);
    expect(recalled.filter((text) => gone.has(text))).toEqual([]);
  }
  expect(gone.size).toBeGreaterThan(0);
  return gone.size;
}
