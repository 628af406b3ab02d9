import { createPrivateKey, X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { makeAuthority } from '../../../cli/gateway/certificates.ts';

it('issues server and client certificates that its CA has signed, valid for 30 days', async () => {
  const files = await makeAuthority(['skein.test', '192.0.2.1'], Date.UTC(2027, 0, 1));
  const ca = new X509Certificate(files['ca.pem']);
  expect(ca.ca).toBe(true);
  for (const [name, usage] of [
    ['server', '1.3.6.1.5.5.7.3.1'],
    ['client', '1.3.6.1.5.5.7.3.2'],
  ] as const) {
    const leaf = new X509Certificate(files[`${name}.pem`]);
    expect([leaf.ca, leaf.checkIssued(ca), leaf.verify(ca.publicKey)]).toEqual([false, true, true]);
    expect(leaf.checkPrivateKey(createPrivateKey(files[`${name}.key`]))).toBe(true);
    expect(leaf.keyUsage).toEqual([usage]);
    expect(leaf.validToDate).toEqual(new Date(Date.UTC(2027, 0, 31)));
  }
  expect(new X509Certificate(files['server.pem']).subjectAltName).toBe(
    'DNS:localhost, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1, DNS:skein.test, IP Address:192.0.2.1',
  );
});
