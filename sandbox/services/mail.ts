/**
 * Sends notifications by email through the operator's SMTP server. It connects only to the address
 * that passed the egress check.
 */
import {
  failure,
  type NotifyChannel,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { destinationOf, type ServiceParts } from './endpoint.ts';
import type { Note } from './note.ts';

type MailChannel = Extract<NotifyChannel, { readonly smtp: string }>;

const PORTS: Readonly<Record<string, number>> = { 'smtp:': 587, 'smtps:': 465 };
const TIMEOUT_MS = 10_000;

/** Fails with SERVICE_FAILED (retryable), SERVICE_REFUSED or SECRET_UNAVAILABLE. */
export async function sendMail(
  { smtp, from, to, secret, privateAddresses }: MailChannel,
  { channel, subject, text, id }: Note,
  { http, secrets }: Omit<ServiceParts, 'clock'>,
): Promise<Result<null>> {
  const service = `notify ${channel}`;
  const refused = (reason: string) => failure('SERVICE_REFUSED', { service, reason });
  const failed = (reason: string) => failure('SERVICE_FAILED', { service, reason });
  const server = URL.canParse(smtp) ? new URL(smtp) : undefined;
  const port = server && (Number(server.port) || PORTS[server.protocol]);
  if (!server || port === undefined) return refused('its server is not an smtp:// or smtps:// URL');
  const host = `${server.hostname}:${port}`;
  const checked = await destinationOf(service, `https://${host}/`, { privateAddresses }, http);
  if (!checked.ok) return checked;
  const password = secret === undefined ? undefined : secrets.find(secret);
  if (password?.ok === false) return password;
  const { hosts = [] } = password?.value ?? {};
  if (
    hosts.length > 0 &&
    !hosts.some((each) => [host, server.hostname].includes(each.toLowerCase()))
  )
    return failure('SECRET_UNAVAILABLE', {
      name: secret ?? '',
      reason: `it may not be sent to ${host}`,
    });
  const { createTransport } = await import('nodemailer');
  const transport = createTransport({
    host: checked.value.address,
    port,
    secure: server.protocol === 'smtps:',
    tls: { servername: server.hostname },
    ...(password
      ? { auth: { user: decodeURIComponent(server.username), pass: password.value.value } }
      : {}),
    connectionTimeout: TIMEOUT_MS,
    greetingTimeout: TIMEOUT_MS,
    socketTimeout: TIMEOUT_MS,
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  try {
    // A stable Message-ID lets mail systems deduplicate retries.
    const messageId = id === undefined ? {} : { messageId: `<${id.replaceAll('/', '.')}@skein>` };
    await transport.sendMail({ from, to: [...to], subject, text, ...messageId });
    return success(null);
  } catch (thrown) {
    const { responseCode = 0 } = thrown as { readonly responseCode?: number };
    return responseCode >= 500 ? refused(reasonOf(thrown)) : failed(reasonOf(thrown));
  } finally {
    transport.close();
  }
}
