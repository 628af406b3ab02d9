/** Describes the routes of federation in the OpenAPI document. */
import Type from 'typebox';
import {
  type DescribedRoute,
  jsonContent,
  PROBLEM_RESPONSES,
  TENANT_PROBLEM_RESPONSES,
} from '../../../api/http/index.ts';
import { CARD_PATH, PEER_BODY_BYTES, PEER_PATH } from '../messages.ts';
import { CardSchema } from './agent-card.ts';

const sealed = (description: string) =>
  jsonContent(Type.String({ contentEncoding: 'base64', maxLength: PEER_BODY_BYTES, description }));

/** How a peer cluster authenticates. */
export const PEER_SECURITY = {
  peer: {
    type: 'apiKey',
    in: 'header',
    name: 'Authorization',
    description:
      "`Skein-Peer` and an envelope header, which proves that the sender holds a peer cluster's key. Each header is accepted once, within five minutes.",
  },
};

/** The gateway for peer clusters, and the agent card. */
export const FEDERATION_ROUTES: readonly DescribedRoute[] = [
  {
    method: 'POST',
    path: PEER_PATH,
    operationId: 'askPeer',
    summary: "Carries a peer cluster's encrypted request to run, follow or cancel work.",
    description:
      'Only the two clusters can read the bodies. Once the sender is authenticated, a refusal of its request is encrypted too, and has status 200.',
    security: [{ peer: [] }],
    requestBody: {
      required: true,
      content: sealed('The request, encrypted with the secret of the envelope.'),
    },
    responses: {
      200: {
        description: 'The request was authenticated.',
        content: sealed('The result or the refusal, encrypted with the same secret.'),
      },
      ...TENANT_PROBLEM_RESPONSES,
    },
  },
  {
    method: 'GET',
    path: CARD_PATH,
    operationId: 'getAgentCard',
    summary: 'Returns the signed A2A agent card, which lists the skills offered to peer clusters.',
    description: 'Fails with PATH_UNKNOWN unless federation is configured.',
    security: [],
    responses: {
      200: { description: 'The card.', content: jsonContent(CardSchema) },
      ...PROBLEM_RESPONSES,
    },
  },
];
