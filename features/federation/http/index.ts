/** The HTTP routes of federation: the gateway for peer clusters, and the agent card. */
import { TLSSocket } from 'node:tls';
import type { HttpExtension, PublicExchange } from '../../../api/http/index.ts';
import { KeyedMutex, type Result, success } from '../../../contracts/index.ts';
import { CARD_PATH, PEER_BODY_BYTES, PEER_PATH } from '../messages.ts';
import { FEDERATION_ROUTES, PEER_SECURITY } from './described-routes.ts';
import { PeerGateway } from './peer-gateway.ts';

export const http: HttpExtension = {
  describedRoutes: FEDERATION_ROUTES,
  securitySchemes: PEER_SECURITY,
  mount: (context) => {
    const gateway = new PeerGateway(context);
    const cardRequests = new KeyedMutex();

    /** The body is read only after the `Authorization` header has identified the peer. */
    async function answerPeer({
      request,
      signal,
      readBody,
    }: PublicExchange): Promise<Result<string>> {
      const admitted = gateway.admit(
        (request.headers.authorization ?? '').replace(/^Skein-Peer /, ''),
      );
      if (!admitted.ok) return admitted;
      // A sealed message travels as a JSON string, whose quotes take two bytes.
      const body = await readBody(admitted.value.caller, PEER_BODY_BYTES + 2);
      if (!body.ok) return body;
      const reply = { signal, bytesMax: PEER_BODY_BYTES - 2 };
      return success(await gateway.answer(admitted.value, body.value, reply));
    }

    /** The card is public, so requests for it reach the node one at a time. */
    function answerCard({ request }: PublicExchange): Promise<Result<unknown>> {
      const scheme = context.behindProxy || request.socket instanceof TLSSocket ? 'https' : 'http';
      const url = `${scheme}://${request.headers.host}${PEER_PATH}`;
      return cardRequests.take(CARD_PATH, () => gateway.card(url));
    }

    return {
      publicRoutes: [
        { method: 'POST', path: PEER_PATH, handle: answerPeer },
        { method: 'GET', path: CARD_PATH, handle: answerCard },
      ],
      start: () => gateway.open(),
      close: () => gateway.close(),
    };
  },
};
