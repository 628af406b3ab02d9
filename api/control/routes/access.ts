/** The routes through which gateways keep sessions, and report on credentials. */
import Type from 'typebox';
import { invariant } from '../../../contracts/index.ts';
import {
  CredentialReportSchema,
  KeyNamesSchema,
  MembershipChangeSchema,
  SessionGrantSchema,
  type SkeinNode,
  TokenHashSchema,
} from '../../../runtime/index.ts';
import { anyNode, oneNode } from '../group-queries.ts';
import { closed, get, post, type Route, text } from './route.ts';

const hash = TokenHashSchema;
const grant = SessionGrantSchema;

function accessOf({
  sessions,
  credentials,
}: SkeinNode): Required<Pick<SkeinNode, 'sessions' | 'credentials'>> {
  invariant(sessions && credentials, 'a running node keeps sessions and reports');
  return { sessions, credentials };
}

export const ACCESS_ROUTES: readonly Route[] = [
  post('/v1/sessions', closed({ hash, grant }), {
    node: (node, { body }) => accessOf(node).sessions.open(body.hash, body.grant),
    group: anyNode,
  }),
  get('/v1/sessions', { node: (node) => accessOf(node).sessions.list(), group: anyNode }),
  post('/v1/sessions/find', closed({ hash }), {
    node: (node, { body }) => accessOf(node).sessions.find(body.hash),
    group: anyNode,
  }),
  post('/v1/sessions/revoke', closed({ wanted: text(), by: text() }), {
    node: (node, { body }) => accessOf(node).sessions.revoke(body.wanted, body.by),
    group: anyNode,
  }),
  post('/v1/sessions/offer', closed({ hash, grant, validMs: Type.Integer({ minimum: 1 }) }), {
    node: (node, { body }) => accessOf(node).sessions.offer(body.hash, body.grant, body.validMs),
    group: anyNode,
  }),
  post('/v1/sessions/redeem', closed({ link: hash, hash }), {
    node: (node, { body }) => accessOf(node).sessions.redeem(body.link, body.hash),
    group: oneNode,
  }),
  post('/v1/credential-reports', CredentialReportSchema, {
    node: (node, { body }) => accessOf(node).credentials.report(body),
    group: oneNode,
  }),
  post('/v1/membership-changes', MembershipChangeSchema, {
    node: (node, { body }) => accessOf(node).credentials.recordChange(body),
    group: oneNode,
  }),
  post('/v1/key-uses', closed({ keys: KeyNamesSchema }), {
    node: (node, { body }) => accessOf(node).credentials.lastUses(body.keys),
    group: anyNode,
  }),
];
