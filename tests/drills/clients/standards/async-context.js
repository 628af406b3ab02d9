/** Concurrent branches keep their own store across requests, callbacks and timers. */
import { AsyncLocalStorage } from 'node:async_hooks';

const storage = new AsyncLocalStorage();
const read = () => storage.getStore() ?? 'none';

export default async ({ base }) => {
  const branch = async () => [
    await fetch(`${base}/echo`).then(read),
    await new Promise((done) => setTimeout(() => done(read()), 5)),
    storage.exit(read),
    read(),
  ];
  return [await Promise.all(['a', 'b'].map((name) => storage.run(name, branch))), read()];
};
