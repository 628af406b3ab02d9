/** Decides on which addresses the HTTP API may listen. */
import { failure, type Result, success } from '../../contracts/index.ts';

export const LOOPBACK: ReadonlySet<string> = new Set(['127.0.0.1', 'localhost', '::1']);

interface ListenAddress {
  readonly host: string;
  readonly hasTls: boolean;
  readonly behindProxy?: boolean | undefined;
}

/** Fails with ARGUMENT_INVALID if API keys would cross a network unencrypted by accident. */
export function checkListenAddress({ host, hasTls, behindProxy }: ListenAddress): Result<void> {
  if (hasTls || behindProxy === true || LOOPBACK.has(host)) return success(undefined);
  return failure('ARGUMENT_INVALID', {
    argument: 'host',
    found: `the non-loopback address ${host} without TLS`,
    expected:
      'a certificate (SKEIN_HTTP_TLS_CERT and SKEIN_HTTP_TLS_KEY), or --behind-proxy if a proxy terminates TLS; in a program, `http.tls` or `http.behindProxy`',
  });
}
