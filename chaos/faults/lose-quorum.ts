/** The leader of a stream is partitioned from its followers, but not from the nodes. */
import Type from 'typebox';
import { between, type Fault } from './fault.ts';

export const loseQuorum: Fault = {
  name: 'lose-quorum',
  title:
    'Keeps the writes to the data stream, or to all streams, in flight, and then commits or discards them',
  target: 'cluster',
  attributes: Type.Object(
    {
      allStreams: Type.Integer({ minimum: 0, maximum: 1 }),
      commits: Type.Integer({ minimum: 0, maximum: 1 }),
    },
    { additionalProperties: false },
  ),
  draw: (random) => ({ allStreams: between(random, 0, 1), commits: between(random, 0, 1) }),
  lastsMs: [2_500, 9_000],
  isRare: true,
  isSimulatedOnly: true,
  inject: ({ simulated }, _target, { allStreams = 0, commits = 0 }) => {
    const end = simulated?.state.loseQuorum(allStreams > 0 ? 'all' : 'data');
    return end && (() => end(commits > 0 ? 'commit' : 'discard'));
  },
};
