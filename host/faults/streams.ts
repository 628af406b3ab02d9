/**
 * Disables direct links while network faults are active, so that all traffic uses the bus, where
 * the faults apply.
 */
import { type ByteStream, failure, type Streams } from '../../contracts/index.ts';
import { activeFaults, onFaults } from './active.ts';

const isBroken = (): boolean => activeFaults().links.length > 0;

export function breakableStreams(streams: Streams): Streams {
  const open = new Set<ByteStream>();
  onFaults(() => {
    if (isBroken()) for (const stream of open) stream.close();
  });
  const kept = (stream: ByteStream): ByteStream => {
    open.add(stream);
    stream.onClose(() => open.delete(stream));
    return stream;
  };
  return {
    ...streams,
    listen: (address, keyOf, onStream) =>
      streams.listen(address, keyOf, (stream) =>
        isBroken() ? stream.close() : onStream(kept(stream)),
      ),
    dial: async (address, credentials) => {
      if (isBroken())
        return failure('NODE_UNREACHABLE', {
          endpoint: address.kind,
          reason: 'an injected fault blocks direct links',
        });
      const dialled = await streams.dial(address, credentials);
      return dialled.ok ? { ...dialled, value: kept(dialled.value) } : dialled;
    },
  };
}
