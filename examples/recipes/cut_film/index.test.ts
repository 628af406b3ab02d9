import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { testSkill } from 'skein/testing';
import skill from './index.ts';
import manifest from './skill.json' with { type: 'json' };

const folder = mkdtempSync(join(tmpdir(), 'cut-film-'));
after(() => rmSync(folder, { recursive: true }));
const film = join(folder, 'film.mp4');
const made = spawnSync('ffmpeg', [
  '-v',
  'error',
  '-f',
  'lavfi',
  '-i',
  'testsrc=duration=3:size=320x240:rate=5',
  '-f',
  'lavfi',
  '-i',
  'sine=duration=3',
  film,
]);
const skip = made.error ? 'ffmpeg is not installed' : false;
const run = (input: object) => testSkill({ skill, manifest, input });

test('extracts frames, and audio for speech recognition', { skip }, async () => {
  const { result } = await run({ film, pictures: [0, 2], sound: { from: 1, seconds: 1 } });
  assert(result.ok);
  const { pictures, sound } = result.value as { pictures: string[]; sound: string };
  assert.deepEqual(
    pictures.map((each) => Buffer.from(each, 'base64').toString('latin1', 0, 2)),
    ['\xff\xd8', '\xff\xd8'],
  );
  assert.notEqual(pictures[0], pictures[1]);
  // One second is 16,000 samples of two bytes each, plus the WAV header.
  assert.equal(Math.round(Buffer.from(sound, 'base64').length / 1_000), 32);
});

test('fails past the end of the video, and does not follow a playlist to other files', {
  skip,
}, async () => {
  const late = await run({ film, pictures: [9] });
  assert.match(JSON.stringify(late.result), /nothing at 9 seconds/);
  const list = join(folder, 'list.mp4');
  writeFileSync(list, `#EXTM3U\n#EXTINF:3,\n${film}\n#EXT-X-ENDLIST\n`);
  assert.equal((await run({ film: list, pictures: [0] })).result.ok, false);
});
