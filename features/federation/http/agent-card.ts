/**
 * The signed list of skills that a cluster offers, as an A2A 1.0 agent card
 * (https://a2a-protocol.org). Its only interface is Skein's peer protocol.
 */
import Type, { type Static } from 'typebox';
import { canonicalJson, type SkillManifest } from '../../../contracts/index.ts';
import type { Federation } from '../peers-file.ts';

const text = Type.String();
const texts = Type.Array(text);

/** The schema of the card. */
export const CardSchema = Type.Object({
  name: Type.String({ description: 'The name of the cluster.' }),
  version: Type.String({ description: 'The version of Skein.' }),
  description: text,
  supportedInterfaces: Type.Array(
    Type.Object({ url: text, protocolBinding: text, protocolVersion: text }),
  ),
  capabilities: Type.Object({ streaming: Type.Boolean() }),
  defaultInputModes: texts,
  defaultOutputModes: texts,
  skills: Type.Array(
    Type.Object({
      id: text,
      name: text,
      description: text,
      tags: Type.Array(text, { description: 'The versions of the skill.' }),
    }),
  ),
  signatures: Type.Array(Type.Object({ protected: text, signature: text }), {
    description: "JWS signatures (EdDSA) of the card. `kid` is the cluster's public key.",
  }),
});

interface Offer {
  readonly url: string;
  /** The Skein version. */
  readonly version: string;
  readonly skills: readonly Pick<SkillManifest, 'name' | 'version' | 'description'>[];
}

/**
 * Builds the card and signs its canonical JSON as a JWS (RFC 7515).
 *
 * A2A requires `skills` even if it is empty, also in what is signed. Its JavaScript SDK removes empty
 * fields before it verifies, so such a card has a second signature without the field.
 */
export function cardOf(
  { name, key }: Federation,
  { url, version, skills }: Offer,
): Static<typeof CardSchema> {
  const offered = [...Map.groupBy(skills, (skill) => skill.name)].map(([id, all]) => ({
    id,
    name: id,
    description: all.at(-1)?.description || id,
    tags: all.map((skill) => skill.version),
  }));
  const card = {
    name,
    version,
    description: 'A Skein cluster that runs these skills for its peer clusters.',
    supportedInterfaces: [
      { url, protocolBinding: 'https://skein.dev/peer/v1', protocolVersion: '1.0' },
    ],
    capabilities: { streaming: false },
    defaultInputModes: ['application/json'],
    defaultOutputModes: ['application/json'],
  };
  const encoded = (value: unknown) => Buffer.from(canonicalJson(value)).toString('base64url');
  const header = encoded({ alg: 'EdDSA', typ: 'JOSE', kid: key.text });
  const sign = (payload: object) => {
    const signature = Buffer.from(key.sign(Buffer.from(`${header}.${encoded(payload)}`)));
    return { protected: header, signature: signature.toString('base64url') };
  };
  const complete = { ...card, skills: offered };
  return {
    ...complete,
    signatures: (offered.length > 0 ? [complete] : [complete, card]).map(sign),
  };
}
