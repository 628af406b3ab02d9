/** The routes through which gateways keep sessions, and report on credentials. */
import Type from 'typebox';
import {
  CredentialReportSchema,
  KeyNamesSchema,
  MembershipChangeSchema,
  SessionGrantSchema,
  TokenHashSchema,
} from '../../../runtime/index.ts';
import { anyNode, oneNode } from '../group-queries.ts';
import { closed, get, post, type Route, text } from './route.ts';

const hash = TokenHashSchema;
const grant = SessionGrantSchema;

export const ACCESS_ROUTES: readonly Route[] = [
  post('/v1/sessions', closed({ hash, grant }), {
    node: ({ sessions }, { body }) => sessions.open(body.hash, body.grant),
    group: anyNode,
  }),
  get('/v1/sessions', { node: ({ sessions }) => sessions.list(), group: anyNode }),
  post('/v1/sessions/find', closed({ hash }), {
    node: ({ sessions }, { body }) => sessions.find(body.hash),
    group: anyNode,
  }),
  post('/v1/sessions/revoke', closed({ wanted: text(), by: text() }), {
    node: ({ sessions }, { body }) => sessions.revoke(body.wanted, body.by),
    group: anyNode,
  }),
  post('/v1/sessions/offer', closed({ hash, grant, validMs: Type.Integer({ minimum: 1 }) }), {
    node: ({ sessions }, { body }) => sessions.offer(body.hash, body.grant, body.validMs),
    group: anyNode,
  }),
  post('/v1/sessions/redeem', closed({ link: hash, hash }), {
    node: ({ sessions }, { body }) => sessions.redeem(body.link, body.hash),
    group: oneNode,
  }),
  post('/v1/credential-reports', CredentialReportSchema, {
    node: ({ credentials }, { body }) => credentials.report(body),
    group: oneNode,
  }),
  post('/v1/membership-changes', MembershipChangeSchema, {
    node: ({ credentials }, { body }) => credentials.recordChange(body),
    group: oneNode,
  }),
  post('/v1/key-uses', closed({ keys: KeyNamesSchema }), {
    node: ({ credentials }, { body }) => credentials.lastUses(body.keys),
    group: anyNode,
  }),
];
