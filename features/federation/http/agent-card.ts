/** What a cluster offers, signed with its key: an agent card of A2A 1.0 (https://a2a-protocol.org), whose one interface is that of Skein's peers. */
import { canonicalJson, type SkillManifest } from '../../../contracts/index.ts';
import type { Federation } from '../peers-file.ts';

/** Where whoever knows A2A looks for it. */
export const CARD_PATH = '/.well-known/agent-card.json';

interface Offer {
  readonly url: string;
  /** Of Skein. */
  readonly version: string;
  readonly skills: readonly Pick<SkillManifest, 'name' | 'version' | 'description'>[];
}

/** It has nothing that is empty, which readers would take out before they check the signature: a JWS (RFC 7515) over its canonical JSON. */
export function cardOf({ name, key }: Federation, { url, version, skills }: Offer) {
  const offered = [...Map.groupBy(skills, (skill) => skill.name)].map(([id, all]) => ({
    id,
    name: id,
    description: all.at(-1)?.description || id,
    tags: all.map((skill) => skill.version),
  }));
  const card = {
    name,
    version,
    description: 'A cluster of Skein. It runs these skills for its peers.',
    supportedInterfaces: [
      { url, protocolBinding: 'https://skein.dev/peer/v1', protocolVersion: '1.0' },
    ],
    capabilities: { streaming: false },
    defaultInputModes: ['application/json'],
    defaultOutputModes: ['application/json'],
    ...(offered.length > 0 ? { skills: offered } : {}),
  };
  const encoded = (value: unknown) => Buffer.from(canonicalJson(value)).toString('base64url');
  const head = encoded({ alg: 'EdDSA', typ: 'JOSE', kid: key.text });
  const signature = Buffer.from(key.sign(Buffer.from(`${head}.${encoded(card)}`)));
  return { ...card, signatures: [{ protected: head, signature: signature.toString('base64url') }] };
}
