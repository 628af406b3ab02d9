/** A certificate authority and a server certificate for loopback and for `service.test`. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeAuthority } from '../../cli/gateway/certificates.ts';

/** `folder` holds only `caFile`. */
export async function testCertificates() {
  const files = await makeAuthority(['service.test'], Date.now());
  const folder = mkdtempSync(join(tmpdir(), 'skein-ca-'));
  const caFile = join(folder, 'ca.pem');
  writeFileSync(caFile, files['ca.pem']);
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  return {
    folder,
    caFile,
    server: { cert: files['server.pem'], key: files['server.key'] },
    remove,
  };
}
