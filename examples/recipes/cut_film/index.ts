import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Handler } from './skill-types.d.ts';

const run = promisify(execFile);
/** Playlist formats are excluded: ffmpeg would read any file that a disguised playlist names. */
const FORMATS = 'mov,matroska,avi,mpegts,mp3,wav,ogg,flac,aac';

export default (async ({ film, pictures = [], sound }) => {
  const cut = async (from: number, ...made: string[]): Promise<string> => {
    const read = ['-format_whitelist', FORMATS, '-ss', String(from), '-i', `file:${film}`];
    const args = ['-v', 'error', '-nostdin', ...read, ...made, 'pipe:1'];
    const { stdout } = await run('ffmpeg', args, { encoding: 'buffer', maxBuffer: 32 * 2 ** 20 });
    if (stdout.length === 0) throw new Error(`${film} has nothing at ${from} seconds`);
    return stdout.toString('base64');
  };
  const frames: string[] = [];
  for (const at of pictures) frames.push(await cut(at, '-frames:v', '1', '-f', 'mjpeg'));
  if (!sound) return { pictures: frames };
  const speech = ['-t', String(sound.seconds), '-vn', '-ac', '1', '-ar', '16000', '-f', 'wav'];
  return { pictures: frames, sound: await cut(sound.from, ...speech) };
}) satisfies Handler;
