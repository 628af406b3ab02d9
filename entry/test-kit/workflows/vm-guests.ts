/** Evaluates the sandbox's preludes in `node:vm` contexts: that of one run, or the one that runs share. */
import { type Context, Script } from 'node:vm';
import { SHARED_PRELUDE } from '../../../sandbox/guest/shared-prelude.ts';
import { WORKFLOW_PRELUDE } from '../../../sandbox/guest/workflow-prelude.ts';
import { RUNTIME_FILE, runtimeFunction } from '../../../sandbox/index.ts';

type Post = (kind: string, text: string) => void;

/** The prelude's side of one instance. */
export interface VmGuest {
  readonly context: Context;
  readonly entry: (...args: unknown[]) => void;
  readonly release?: () => void;
}

/** Returns a new guest that sends its output to `post`. */
export type OpenGuest = (post: Post) => VmGuest;

const PRELUDE_FILE = { filename: 'skein:prelude' };
const OWN = new Script(WORKFLOW_PRELUDE, PRELUDE_FILE);

/** The context serves only one guest. */
export const guestIn =
  (context: Context): OpenGuest =>
  (post) => ({ context, entry: OWN.runInContext(context)(post) });

/** The context serves any number of guests whose bundles have this runtime. */
export function guestsIn(context: Context, runtime: string): OpenGuest {
  const posts = new Map<number, Post>();
  const enter = new Script(SHARED_PRELUDE, PRELUDE_FILE).runInContext(context)(
    (id: number, kind: string, text: string) => posts.get(id)?.(kind, text),
    new Script(runtimeFunction(runtime), RUNTIME_FILE).runInContext(context),
  );
  let lastId = 0;
  return (post) => {
    const id = ++lastId;
    posts.set(id, post);
    const release = (): void => {
      posts.delete(id);
      enter(0, 'release', [id]);
    };
    return { context, entry: (...args) => enter(id, ...args), release };
  };
}
