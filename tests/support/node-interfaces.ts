/** The operations on runs, through each interface of a node. Each resolves to a value or to `{ code }`. */
import type { ControlClient } from '../../api/index.ts';

const plain = (result) => (result.ok ? (result.value ?? null) : { code: result.error.code });
/** Drops an answer that HTTP gives in another form. */
const refusalIn = (answer) => (Object.keys(answer).join() === 'code' ? answer : null);
const by = 'ada';

/** Resolves to the run's ID, or to the code with which its start has failed. */
function started(execute) {
  const run = Promise.withResolvers();
  const onEvent = (event) => event.type === 'run.started' && run.resolve(event.runId);
  void execute(onEvent).then((outcome) => run.resolve(outcome.ok ? outcome.runId : plain(outcome)));
  return run.promise;
}
const outcomeOf = (result) => (result.ok ? result.value : result);
const requestOf = (skill, input, idempotencyKey) => ({
  target: { kind: 'skill', skill },
  input,
  idempotencyKey,
});

/** `owner` starts the runs. If it is another node, `node` forwards everything else to it. */
export const library = (node, owner = node) => ({
  start: (...request) => started((onEvent) => owner.execute(requestOf(...request), onEvent)),
  result: async (run) => plain(outcomeOf(await node.runs.follow(run))),
  signal: async (run, name, value, idempotencyKey) =>
    plain(await node.runs.signal(run, name, { by, value, idempotencyKey })),
  update: async (run, name, value, idempotencyKey) =>
    plain(await node.runs.update(run, name, { by, value, idempotencyKey })),
  query: async (run, name) => plain(await node.runs.query(run, name)),
  cancel: async (run) => plain(await node.runs.cancel(run, by)),
  pause: async (run) => plain(await node.runs.pause(run, by)),
  resume: async (run) => plain(await node.runs.resume(run)),
  retry: async (run) => plain(await node.runs.retry(run, { by })),
  upgrade: async (run) => refusalIn(plain(await node.runs.upgrade(run, { by }))),
  fork: async (run) => refusalIn(plain(await node.runs.fork(run, { by }))),
});

export function control(client: ControlClient) {
  const post = async (run, action, body) =>
    plain(await client.post(`/v1/runs/${run}/${action}`, body));
  const answered = (answer) => (answer.ok ? answer.value.outcome : answer);
  return {
    start: (...request) =>
      started((onEvent) => client.run(requestOf(...request), onEvent).then(answered)),
    result: async (run) => plain(answered(await client.follow(run, () => undefined))),
    signal: (run, name, value, idempotencyKey) =>
      post(run, 'signal', { name, value, by, idempotencyKey }),
    update: (run, name, value, idempotencyKey) =>
      post(run, 'update', { name, value, by, idempotencyKey }),
    query: (run, name) => post(run, 'query', { name }),
    cancel: (run) => post(run, 'cancel', { by }),
    pause: (run) => post(run, 'pause', { by }),
    resume: (run) => post(run, 'resume', {}),
    retry: (run) => post(run, 'retry', { by }),
    upgrade: (run) => post(run, 'upgrade', { by }).then(refusalIn),
    fork: (run) => post(run, 'fork', { by }).then(refusalIn),
  };
}

export function http(url: string, key: string) {
  const send = async (pick, path, body?, idempotencyKey?) => {
    const response = await fetch(`${url}/v1/runs${path}`, {
      method: body ? 'POST' : 'GET',
      body: JSON.stringify(body),
      headers: {
        authorization: `Bearer ${key}`,
        'content-type': 'application/json',
        ...(idempotencyKey && { 'idempotency-key': idempotencyKey }),
      },
    });
    const answer = await response.json();
    return response.ok ? pick(answer) : { code: answer.code };
  };
  const [nothing, value] = [() => null, (answer) => answer.value];
  return {
    start: (skill, input, key) => send(({ id }) => id, '', { skill, input }, key),
    result: (run) =>
      send(
        ({ error, output }) => (error ? { code: error.code } : output),
        `/${run}/result?waitMs=60000`,
      ),
    signal: (run, name, value, key) => send(nothing, `/${run}/signal`, { name, value }, key),
    update: (run, name, given, key) => send(value, `/${run}/update`, { name, value: given }, key),
    query: (run, name) => send(value, `/${run}/query`, { name }),
    ...Object.fromEntries(
      ['cancel', 'pause', 'resume', 'retry', 'upgrade', 'fork'].map((action) => [
        action,
        (run) => send(nothing, `/${run}/${action}`, {}),
      ]),
    ),
  };
}
