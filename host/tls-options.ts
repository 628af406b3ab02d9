/** The TLS options of outbound connections: the name to verify, and the authorities to trust. */
import { readdirSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { delimiter, join } from 'node:path';
// Node 20 lacks `getCACertificates`. A named import would fail before Skein can explain which Node it needs.
import tls, { type ConnectionOptions, createSecureContext, type SecureContext } from 'node:tls';

/** `ca` replaces the default authorities, which are those of Node.js and of `SSL_CERT_*`. */
export function tlsOptions(
  hostname: string,
  env: NodeJS.ProcessEnv = process.env,
  ca?: string,
): ConnectionOptions {
  // SNI does not allow IP addresses. The certificate is then checked against `host`.
  const name = { host: hostname, servername: isIP(hostname) ? '' : hostname };
  if (ca !== undefined) return { ...name, ca };
  const { SSL_CERT_FILE: file = '', SSL_CERT_DIR: folders = '' } = env;
  if (file === '' && folders === '') return name;
  return { ...name, secureContext: contextOf(file, folders) };
}

const contexts = new Map<string, SecureContext>();

/** Node.js itself reads these variables only if it was started with `--use-system-ca`. */
function contextOf(file: string, folders: string): SecureContext {
  const key = `${file}\n${folders}`;
  const known = contexts.get(key);
  if (known) return known;
  const files = [file, ...folders.split(delimiter).flatMap(filesIn)];
  const ca = new Set([...tls.getCACertificates(), ...files.flatMap(certificatesIn)]);
  const context = createSecureContext({ ca: [...ca] });
  contexts.set(key, context);
  return context;
}

/** As in OpenSSL, a path that cannot be read adds no certificate. */
function filesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder).map((name) => join(folder, name));
  } catch {
    return [];
  }
}

function certificatesIn(file: string): readonly string[] {
  try {
    const pem = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
    return readFileSync(file, 'latin1').match(pem) ?? [];
  } catch {
    return [];
  }
}
