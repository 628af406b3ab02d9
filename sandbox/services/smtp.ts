/** Submits one mail to an SMTP server, and reports the outcome for each recipient. */
import type { SendMailOptions } from 'nodemailer';
import { reasonOf } from '../../contracts/index.ts';
import { connectToAny, tlsOptions } from '../../host/index.ts';

/** A server whose addresses have passed the egress check. */
export interface SmtpServer {
  readonly hostname: string;
  readonly addresses: readonly string[];
  readonly port: number;
  /** `optional` uses STARTTLS if the server offers it. */
  readonly tls: 'implicit' | 'required' | 'optional';
  readonly auth?: { readonly user: string; readonly pass: string };
}

/** The rejection of one recipient, or of the whole mail. */
export interface Rejection {
  readonly reason: string;
  readonly isPermanent: boolean;
}

export interface Submission {
  readonly accepted: readonly string[];
  readonly rejections: readonly Rejection[];
}

interface SmtpError {
  readonly code?: string;
  readonly command?: string;
  readonly recipient?: string;
  readonly response?: string;
  readonly responseCode?: number;
  readonly rejectedErrors?: readonly SmtpError[];
}

const CONNECT_MS = 30_000;
/** A server may take ten minutes to confirm a mail (RFC 5321, section 4.5.3.2.6). */
const REPLY_MS = 600_000;
/** Ends a retry that no longer names the recipients that had failed. */
const ALL_DELIVERED = new Error('every recipient has the mail');

/** Sends the mail to those of its recipients whose address is not in `delivered`. Never rejects. */
export async function submit(
  { hostname, addresses, port, tls, auth }: SmtpServer,
  mail: SendMailOptions,
  delivered: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<Submission> {
  const connection = new AbortController();
  const close = (): void => connection.abort();
  signal.addEventListener('abort', close);
  try {
    const { createTransport } = await import('nodemailer');
    signal.throwIfAborted();
    const socket = await connectToAny(addresses, port, connection.signal, CONNECT_MS);
    const transport = createTransport({
      // A slow server must not keep the process of a closed node alive.
      connection: socket.unref(),
      host: hostname,
      port,
      secure: tls === 'implicit',
      requireTLS: tls === 'required',
      tls: tlsOptions(hostname),
      ...(auth ? { auth } : {}),
      connectionTimeout: CONNECT_MS,
      greetingTimeout: CONNECT_MS,
      socketTimeout: REPLY_MS,
      disableFileAccess: true,
      disableUrlAccess: true,
    });
    // Only the envelope shrinks, so that every recipient gets the same headers.
    transport.use('stream', ({ message }, done) => {
      const { from, to } = message.getEnvelope();
      const remaining = to.filter((address) => !delivered.has(address));
      message.setEnvelope({ from, to: remaining });
      done(remaining.length === 0 && to.length > 0 ? ALL_DELIVERED : null);
    });
    const sent = await transport.sendMail(mail);
    const { rejectedErrors = [] } = sent as SmtpError;
    return { accepted: sent.accepted.map(String), rejections: rejectedErrors.map(rejectionOf) };
  } catch (thrown) {
    if (thrown === ALL_DELIVERED) return { accepted: [], rejections: [] };
    const error = Object(thrown) as SmtpError;
    return { accepted: [], rejections: (error.rejectedErrors ?? [error]).map(rejectionOf) };
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}

function rejectionOf(error: SmtpError): Rejection {
  const { recipient, response, responseCode = 0, command } = error;
  const isPermanent = responseCode >= 500;
  if (recipient !== undefined) return { reason: `${recipient}: ${response}`, isPermanent };
  if (/wrong version number/.test(reasonOf(error)))
    return {
      reason: 'the server does not start with TLS on this port; use smtp://',
      isPermanent: true,
    };
  if (command !== 'STARTTLS' || !isPermanent) return { reason: reasonOf(error), isPermanent };
  const advice = 'use smtps://, or set `plain: true` on the secret to send it unencrypted';
  return { reason: `the server refused STARTTLS (${response}); ${advice}`, isPermanent };
}
