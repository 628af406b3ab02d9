/**
 * A TCP relay that delays data in both directions and preserves its order. It simulates distance on
 * kernels without netem.
 *
 *     node tests/drills/network/slow-relay.ts LISTEN_HOST LISTEN_PORT TARGET_HOST TARGET_PORT DELAY_MS
 */
import { connect, createServer, type Socket } from 'node:net';

const [, , host = '', port = '', targetHost = '', targetPort = '', delay = ''] = process.argv;
const delayMs = Number(delay);

function forward(from: Socket, to: Socket): void {
  from.setNoDelay(true);
  from.on('data', (bytes) => setTimeout(() => to.write(bytes), delayMs));
  from.on('end', () => setTimeout(() => to.end(), delayMs));
  // When one end closes, the other is closed after the same delay.
  from.on('error', () => undefined);
  from.on('close', () => setTimeout(() => to.destroy(), delayMs));
}

createServer((near) => {
  const far = connect(Number(targetPort), targetHost);
  forward(near, far);
  forward(far, near);
}).listen(Number(port), host, () => process.stdout.write('{"ready":"relay"}\n'));
process.stdin.resume();
process.stdin.on('close', () => process.exit(0));
