/**
 * Guest source text: the identity and the connections in one turn of an actor. It is part of `ACTOR_TURN`, whose helpers
 * it uses, and must not contain line comments.
 */

export const ACTOR_CONNECTIONS = `
/* The turn that has accepted a connection has stored its identity as the schema returned it. */
const identityOf = async (schemas, cause) => {
  const identity = unpack(cause.kind === 'connection' ? cause.connection.identity : cause.identity);
  const isConnecting = cause.kind === 'connection' && cause.name === 'onConnect';
  if (!schemas && identity !== undefined) throw new InvalidValue('/identity', 'an identity', 'none, because only an actor of defineDurableActor can read one');
  const schema = schemas?.identity;
  if (!schema || (cause.kind !== 'message' && !isConnecting)) return identity;
  if (identity !== undefined) return validated(schema, identity, '/identity');
  if (isConnecting) throw new InvalidValue('/identity', 'nothing', 'a token with an identity, because the actor declares one');
  return undefined;
};

const listConnections = async (read, opened, closes) => {
  const all = [];
  for (let page = { entries: [], isLast: false }; !page.isLast; ) {
    page = await read({ connectionsAfter: page.entries.at(-1)?.id ?? null });
    for (const { id, identity, connectedAtMs } of page.entries) all.push({ id, identity: unpack(identity), connectedAtMs });
  }
  all.sort((one, other) => one.connectedAtMs - other.connectedAtMs);
  if (opened) all.push(opened);
  const closed = new Set(closes.map(({ to }) => to));
  return all.filter(({ id }) => !closed.has(id));
};

const connectionIdOf = (id, pointer) => {
  if (typeof id === 'string' && id.length <= 64) return id;
  throw new InvalidValue(pointer, typeof id === 'string' ? id : 'a value of the type ' + typeof id, 'the id of a connection');
};

/* \`opened\` is the connection that this turn accepts, if it does. */
const connectionsOf = (schemas, opened, wanted, { read, track, checkOpen }) => {
  const add = (type, payload, receivers) => {
    checkOpen();
    if (!own(schemas.transientEvents, type)) throw new InvalidValue('/transientEvents', String(type), 'a type that is declared in transientEvents');
    const pointer = '/transientEvents/' + type;
    (wanted.transient ??= []).push({ type, payload: payload === undefined ? undefined : unpack(copyOf(pack(payload, pointer), pointer)), ...receivers });
  };
  return {
    list: () => track(listConnections(read, opened, [...(wanted.closes ?? [])])),
    broadcast: (type, payload, options = {}) => {
      const unknown = isObject(options) ? Object.keys(options).find((name) => name !== 'except') : String(options);
      if (unknown !== undefined) throw new InvalidValue('/connections/broadcast', unknown, 'the option except');
      add(type, payload, options.except === undefined ? {} : { except: connectionIdOf(options.except, '/connections/broadcast/except') });
    },
    send: (id, type, payload) => add(type, payload, { to: connectionIdOf(id, '/connections/send') }),
    close: (id, reason = 'the actor has closed it') => {
      checkOpen();
      (wanted.closes ??= []).push({ to: connectionIdOf(id, '/connections/close'), closeReason: textOf(reason, '/connections/close/reason', 300) });
    },
  };
};
`;
