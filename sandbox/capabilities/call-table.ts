/**
 * Every call that `ctx` offers, by capability, with its minimum and maximum argument count. The
 * guest's `ctx`, the frame schemas and the test kit are derived from this table. Each capability is
 * implemented in its own file in this folder.
 */
export const CALLS = {
  http: { request: [1, 1] },
  fs: {
    read: [1, 2],
    write: [2, 3],
    list: [1, 1],
    stat: [1, 1],
    remove: [1, 1],
    rename: [2, 2],
    mkdir: [1, 1],
  },
  kv: { get: [1, 1], entry: [1, 1], set: [2, 3], delete: [1, 1] },
  secret: { get: [1, 1] },
  actor: { tell: [3, 4], ask: [3, 5] },
  notify: { send: [1, 1] },
  llm: { complete: [1, 1], embed: [1, 1] },
  memory: {
    remember: [1, 1],
    recall: [1, 1],
    forget: [1, 1],
    index: [1, 1],
    search: [1, 1],
    unindex: [1, 1],
  },
  random: { bytes: [1, 1] },
  clock: { now: [0, 0] },
  /** `ctx.log` has no host calls: log lines are sent one way. */
  log: {},
} as const;

/** A capability that a skill can be granted. */
export type CapabilityName = keyof typeof CALLS;
type CallOf<C extends CapabilityName> = C extends CapabilityName
  ? `${C}.${keyof (typeof CALLS)[C] & string}`
  : never;
/** The name of a host call. */
export type CallName = CallOf<CapabilityName>;

export const CAPABILITY_NAMES = Object.keys(CALLS) as readonly CapabilityName[];
/** The names of all host calls, such as `kv.get` and `http.request`. */
export const CALL_NAMES = Object.entries(CALLS).flatMap(([capability, calls]) =>
  Object.keys(calls).map((call) => `${capability}.${call}`),
) as readonly CallName[];
/**
 * A host call that needs no capability, because waiting affects nothing. Timers in the
 * sandbox use it. A run does not wait for pending timers once the skill has returned.
 */
export const WAIT = 'timer.wait';
/** The host call through which a turn reads its actor's own storage, which needs no capability either. */
export const STORAGE_READ = 'storage.read';
/** The largest argument count of any call. */
export const CALL_ARGUMENTS_MAX = 5;

export const capabilityOf = (call: string): string => call.split('.', 1)[0] ?? '';
