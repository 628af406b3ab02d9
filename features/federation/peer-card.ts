/** Reads a cluster's key from the agent card that it publishes. */
import { canonicalJson, failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { isSignedBy, parseKeyText, withoutPassword } from '../../transport/index.ts';
import { fetchCard, type PeerClientPorts } from './peer-client.ts';

/** What a verified card says about its cluster. */
export interface PeerCard {
  readonly key: string;
  readonly offers: readonly string[];
}

/** Returns the names of the skills that a card lists. */
export function offersIn(card: unknown): readonly string[] {
  const { skills } = Object(card) as { readonly skills?: unknown };
  return (Array.isArray(skills) ? skills : []).map((skill) => String(Object(skill).id));
}

/**
 * Returns undefined unless the key that the card names has signed it. That shows who wrote the card. Only
 * the connection shows who has served it.
 */
export function verifyCard(text: string): PeerCard | undefined {
  try {
    const { signatures, ...card } = JSON.parse(text);
    const [{ protected: header, signature }] = signatures;
    const { alg, kid } = JSON.parse(Buffer.from(header, 'base64url').toString());
    const key = alg === 'EdDSA' && typeof kid === 'string' && parseKeyText(kid);
    const signed = `${header}.${Buffer.from(canonicalJson(card)).toString('base64url')}`;
    return key && isSignedBy(key, Buffer.from(signed), Buffer.from(signature, 'base64url'))
      ? { key: kid, offers: offersIn(card) }
      : undefined;
  } catch {
    return undefined;
  }
}

/** Fails with ARGUMENT_INVALID, also if nothing answers at that address. */
export async function cardAt(
  url: string | undefined,
  ports: Pick<PeerClientPorts, 'http'>,
): Promise<Result<PeerCard>> {
  const refuse = (found: string) =>
    failure('ARGUMENT_INVALID', {
      argument: '--url',
      found,
      expected: 'the HTTP address of a running cluster that has run `skein peers init`, or its KEY',
    });
  if (url === undefined) return refuse('neither a URL nor a key');
  const parsed = URL.parse(url);
  if (!parsed || !/^https?:$/.test(parsed.protocol))
    return refuse('an address that does not start with http:// or https://');
  const at = `${withoutPassword(url)}${parsed.pathname.replace(/\/$/, '')}`;
  const response = await fetchCard(parsed, ports).catch((thrown) => ({
    silence: reasonOf(thrown),
  }));
  if ('silence' in response) return refuse(`no card at ${at} (${response.silence})`);
  if (response.status !== 200) return refuse(`no card at ${at} (status ${response.status})`);
  const card = verifyCard(response.body);
  return card ? success(card) : refuse(`a card without a valid signature at ${at}`);
}
