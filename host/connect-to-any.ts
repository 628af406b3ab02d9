/** Opens a TCP connection to whichever of a host's checked addresses accepts one first. */
import { connect, isIP, type Socket } from 'node:net';

/** The head start of each attempt over the next one (RFC 8305). */
const ATTEMPT_DELAY_MS = 250;

/**
 * Tries the addresses in order. Unlike with Node's `autoSelectFamily`, a slow attempt continues
 * beside the later ones. The signal also destroys the socket after it has connected.
 * @param timeoutMs limits each attempt, unless it is 0
 * @throws the error of the first attempt that failed, if all of them fail
 */
export function connectToAny(
  addresses: readonly string[],
  port: number,
  signal: AbortSignal,
  timeoutMs = 0,
): Promise<Socket> {
  // A name here would be looked up again, which bypasses the egress guard.
  if (addresses.length === 0 || !addresses.every(isIP))
    return Promise.reject(new Error('not a checked address'));
  return new Promise((resolve, reject) => {
    const waiting = [...addresses];
    const attempts = new Set<Socket>();
    let firstError: Error | undefined;
    let timer: NodeJS.Timeout | undefined;
    const startNext = (): void => {
      clearTimeout(timer);
      const host = signal.aborted ? undefined : waiting.shift();
      if (host === undefined) {
        if (attempts.size === 0) reject(firstError ?? signal.reason);
        return;
      }
      const socket = connect({ host, port, signal, noDelay: true });
      const onTimeout = (): void => void socket.destroy(new Error('the connection timed out'));
      socket.setTimeout(timeoutMs).once('timeout', onTimeout);
      attempts.add(socket);
      timer = setTimeout(startNext, ATTEMPT_DELAY_MS);
      socket.on('error', (error) => {
        firstError ??= error;
        if (attempts.delete(socket)) startNext();
      });
      socket.once('connect', () => {
        clearTimeout(timer);
        socket.setTimeout(0).off('timeout', onTimeout);
        for (const other of attempts) if (other !== socket) other.destroy();
        attempts.clear();
        resolve(socket);
      });
    };
    startNext();
  });
}
