/** Chooses the default port of an embedded node. Callback URLs contain it, so it should outlast a restart. */

/** These lie below the ports that Linux gives to outgoing connections. */
const FIRST_PORT = 17_500;
const PORTS = 2_000;

/** Returns the port that belongs to a data directory, or 0 for any free one if that is taken. */
export async function stablePortOf(dataDir: string): Promise<number> {
  const [{ createServer }, { crc32 }] = await Promise.all([
    import('node:net'),
    import('node:zlib'),
  ]);
  const port = FIRST_PORT + (crc32(dataDir) % PORTS);
  return new Promise((resolve) => {
    const probe = createServer((socket) => socket.destroy());
    probe.once('error', () => resolve(0));
    probe.listen({ port, host: '127.0.0.1', exclusive: true }, () =>
      probe.close(() => resolve(port)),
    );
  });
}
