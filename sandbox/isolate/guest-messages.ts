/** What a host tells the prelude about a run, and how it reads the prelude's settlement. */
import type { Ending, RunFrame } from '../protocol/frames.ts';
import { judgeOutput } from '../run/validate-io.ts';

/** Returns the settings of one run, as the prelude reads them. */
export const guestConfig = ({
  entry,
  seed,
  loadSeed,
  startWallMs,
  webAssembly,
  log,
  resources,
  loadMs,
  argumentCap,
}: RunFrame) => ({
  saysLoaded: loadMs > 0,
  isActor: entry === 'actor',
  missing: entry === 'skill' ? 'the default export is not a function' : 'it exports no `actor`',
  seed: loadSeed ?? seed,
  handlerSeed: loadSeed ? seed : null,
  startWallMs,
  webAssembly,
  log,
  hostCalls: resources.hostCalls,
  hostCallsInFlight: resources.hostCallsInFlight,
  hostCallsPerSecond: resources.hostCallsPerSecond,
  argumentCap,
  logBytes: resources.logBytes,
  outputCap: {
    bytes: resources.outputBytes,
    depth: resources.outputDepth,
    nodes: resources.outputNodes,
  },
});

/** `outputJson` is the output exactly as the guest wrote it. */
export function endingOfSettlement(
  frame: RunFrame,
  kind: string,
  json: string,
): { readonly ending: Ending; readonly outputJson?: string } {
  if (kind === 'batch') return { ending: { kind: 'value', value: null }, outputJson: json };
  if (kind !== 'value') return { ending: failureEnding(JSON.parse(json)) };
  const ending = judgeOutput(frame, json);
  return ending.kind === 'value' ? { ending, outputJson: json } : { ending };
}

/**
 * Converts the failure that the guest reported, keeping only the fields that belong to its kind.
 */
function failureEnding(reported: Record<string, unknown>): Ending {
  if (reported.kind === 'out-of-memory') return { kind: 'limit', limit: 'heap' };
  const { seq, code, capability, reason, unit } = reported;
  const { pointer, found, expected, name, message, stack, properties, retryable, status } =
    reported;
  const fieldsOf: Record<string, object> = {
    'call-failed': { seq },
    'call-refused': { code, capability, reason },
    refused: { reason },
    'output-too-large': { unit },
    'output-invalid': { pointer, found, expected },
    threw: { name, message, stack, properties, retryable, status },
  };
  return { kind: reported.kind, ...fieldsOf[String(reported.kind)] } as Ending;
}
