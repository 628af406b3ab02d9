/** `media_probe` reads real audio and video containers in the sandbox. */
import {
  BufferTarget,
  EncodedAudioPacketSource,
  EncodedPacket,
  EncodedVideoPacketSource,
  Mp4OutputFormat,
  Output,
  type OutputFormat,
  WebMOutputFormat,
} from 'mediabunny';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

let node: SkeinNode;
beforeAll(async () => {
  node = valueIn(
    await startNode({ dataDir: 'memory', threads: 1, log: { level: 'silent', format: 'json' } }),
  );
});
afterAll(() => node.close());

const probe = (name: string, file: Uint8Array) =>
  node.execute({
    target: { kind: 'skill', skill: 'media_probe' },
    input: { name, data: Buffer.from(file).toString('base64') },
  });

const SECONDS = 3;

/** Builds a three-second file with a video and an audio track. Its packets are never decoded. */
async function videoFile(format: OutputFormat): Promise<Uint8Array> {
  const target = new BufferTarget();
  const output = new Output({ format, target });
  const [video, audio] = [
    new EncodedVideoPacketSource('vp9'),
    new EncodedAudioPacketSource('opus'),
  ];
  output.addVideoTrack(video, { frameRate: 1, languageCode: 'deu' });
  output.addAudioTrack(audio);
  await output.start();
  for (let at = 0; at < SECONDS; at++) {
    const packet = new EncodedPacket(new Uint8Array(100), 'key', at, 1);
    await video.add(packet, {
      decoderConfig: { codec: 'vp09.00.10.08', codedWidth: 640, codedHeight: 360 },
    });
    await audio.add(packet, {
      decoderConfig: { codec: 'opus', numberOfChannels: 2, sampleRate: 48_000 },
    });
  }
  await output.finalize();
  return new Uint8Array(target.buffer ?? new ArrayBuffer());
}

it.each([
  ['a.mp4', 'MP4', new Mp4OutputFormat()],
  ['a.webm', 'WebM', new WebMOutputFormat()],
])('reports the container, duration and tracks of %s', async (name, format, how) => {
  expect(await probe(name, await videoFile(how))).toMatchObject({
    value: {
      name,
      format,
      seconds: SECONDS,
      tracks: [
        { kind: 'video', codec: 'vp9', width: 640, height: 360, language: 'deu' },
        { kind: 'audio', codec: 'opus', channels: 2, sampleRate: 48_000 },
      ],
    },
  });
});

it('a damaged file gives a result or a typed error, and does not affect the next call', async () => {
  const whole = await videoFile(new Mp4OutputFormat());
  const random = seededRandom('damaged films');
  for (let round = 0; round < 40; round++) {
    const file = whole.slice(0, random.next() < 0.3 ? random.next() * whole.length : undefined);
    for (let changes = 0; changes < 5; changes++)
      file[Math.floor(random.next() * file.length)] = Math.floor(random.next() * 256);
    const outcome = await probe('a.mp4', file);
    if (!outcome.ok) expect(['SKILL_THREW', 'SKILL_OUTPUT_INVALID']).toContain(outcome.error.code);
    expect(outcome.usage.cpuMs).toBeLessThan(1_000);
  }
  expect(await probe('a.mp4', whole)).toMatchObject({ ok: true });
}, 60_000);
