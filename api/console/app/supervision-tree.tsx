/** Draws a node's supervision tree from left to right, with the restarts of each actor. */
import type { NodeDetailView } from 'skein/client';
import { whole } from './format.ts';
import { ago, countOf, span } from './session.ts';

type Tree = NonNullable<NodeDetailView['tree']>;
type Branch = Tree['branches'][number];

function Child({ actor }: { actor: Branch['actors'][number] }) {
  const { name, thread, state, restarts, lastFailure } = actor;
  const isDown = state !== 'running';
  return (
    <li>
      <span class={`process${isDown ? ' down' : restarts > 0 ? ' restarted' : ''}`}>
        {name}
        {thread !== 'main' && thread !== name && <span class="dim"> on {thread}</span>}
        {isDown && <strong> {state}</strong>}
        {restarts > 0 && <strong> {countOf(restarts, 'restart')}</strong>}
      </span>
      {lastFailure && (
        <small class="dim">
          {ago(lastFailure.at)}: {lastFailure.reason}
        </small>
      )}
    </li>
  );
}

function Supervisor({ branch: { name, limit, actors } }: { branch: Branch }) {
  return (
    <li>
      <span class="process supervisor">
        {name}
        <small class="dim">
          {limit
            ? `up to ${limit.maxRestarts} restarts in ${span(limit.windowMs)}`
            : 'no restart limit'}
        </small>
      </span>
      {actors.length > 0 && (
        <ul>
          {actors.map((actor) => (
            <Child key={`${actor.name} ${actor.thread}`} actor={actor} />
          ))}
        </ul>
      )}
    </li>
  );
}

export function SupervisionTree({ tree }: { tree: Tree }) {
  return (
    <section class="card scrolls" aria-label="Supervision tree">
      <h2>Supervision tree</h2>
      <ul class="tree">
        <li>
          <span class="process supervisor">
            skein-node
            <small class="dim">{countOf(tree.restarts, 'restart')}</small>
          </span>
          <ul>
            {tree.branches.map((branch) => (
              <Supervisor key={branch.name} branch={branch} />
            ))}
            {tree.temporary.map(({ name, actors, failures }) => (
              <li key={name}>
                <span class="process supervisor">
                  {name}
                  <small class="dim">temporary children</small>
                </span>
                <ul>
                  <li>
                    <span class={`process${failures > 0 ? ' restarted' : ''}`}>
                      {whole(actors)} active
                      {failures > 0 && <strong> {whole(failures)} failed</strong>}
                    </span>
                  </li>
                </ul>
              </li>
            ))}
          </ul>
        </li>
      </ul>
    </section>
  );
}
