/** Assembles the tool calls of a stream from their increments. */
import { parseVerbatim } from '../../contracts/index.ts';
import { parsedJson } from './json-texts.ts';
import type { Part } from './subjects.ts';
import type { CallDelta } from './wire-deltas.ts';

interface OpenCall {
  tool: string | undefined;
  readonly deltas: CallDelta[];
}

/** Anthropic begins each call with an empty object, which the later increments replace. */
function textOf({ holder, field }: CallDelta): string {
  const value = holder[field] ?? '';
  return typeof value === 'string' ? value : JSON.stringify(value).replace(/^\{\}$/, '');
}

const argumentsOf = ({ deltas }: OpenCall): string => deltas.map(textOf).join('');

export class WireCalls {
  readonly #calls: OpenCall[] = [];
  readonly #ofChannel = new Map<string, OpenCall>();

  add(delta: CallDelta): void {
    const call = this.#continuedBy(delta) ?? { tool: undefined, deltas: [] };
    if (call.deltas.length === 0) this.#calls.push(call);
    call.tool ??= delta.tool;
    call.deltas.push(delta);
    // Without an index or an ID, an increment continues whichever call is the latest.
    if (delta.tool !== undefined || call.deltas.length === 1)
      this.#ofChannel.set(delta.channel, call);
  }

  toolOf(channel: string | undefined): string | undefined {
    return channel === undefined ? undefined : this.#ofChannel.get(channel)?.tool;
  }

  /** `wholes` are the texts that the stream has sent in one piece. They stand for a call that has no increments. */
  parts(wholes: readonly Part[]): readonly Part[] {
    const isWhole = ({ tool }: OpenCall): boolean =>
      wholes.some(({ subject }) => subject.on === 'call' && subject.tool === tool);
    return this.#calls.filter((call) => argumentsOf(call) !== '' || !isWhole(call)).map(partOf);
  }

  /** Some providers repeat the name in each increment of a call, and others reuse the index for the next call. */
  #continuedBy({ channel, tool }: CallDelta): OpenCall | undefined {
    const open = this.#ofChannel.get(channel);
    if (tool === undefined) return open ?? this.#calls.at(-1);
    if (open?.tool === undefined) return open;
    return open.tool === tool && parsedJson(argumentsOf(open)) === undefined ? open : undefined;
  }
}

function partOf(call: OpenCall): Part {
  const { tool, deltas } = call;
  const replace = (text: string): void => {
    const written = deltas.filter((delta) => textOf(delta) !== '');
    for (const [at, { holder, field }] of (written.length > 0
      ? written
      : deltas.slice(-1)
    ).entries()) {
      const isObject = typeof holder[field] === 'object' && holder[field] !== null;
      if (at > 0) holder[field] = '';
      else holder[field] = isObject ? parseVerbatim(text) : text;
    }
  };
  return { subject: { on: 'call', text: argumentsOf(call), ...(tool && { tool }) }, replace };
}
