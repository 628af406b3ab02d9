/**
 * Resolves names relative to an open descriptor for the path jail. Linux uses
 * `/proc/self/fd/N/name`, which works like openat(2), so renaming a parent folder has no effect.
 * Other platforms resolve by name and accept a descriptor only if its device and inode match its
 * real path before and after. That refuses a swap in between, but misses one that is undone in
 * time. Use Linux for nodes that share a file system with other users.
 */
import { type FileHandle, readlink, realpath, stat } from 'node:fs/promises';

export interface Opened {
  readonly handle: FileHandle;
  /** The path that was used to open it. */
  readonly path: string;
}

export interface Descriptors {
  readonly childPath: (folder: Opened, name: string) => string;
  readonly folderPath: (folder: Opened) => string;
  /** Returns the real path of an open descriptor, or undefined if it cannot be determined. */
  readonly locationOf: (opened: Opened) => Promise<string | undefined>;
}

const ofDescriptor = ({ handle }: Opened): string => `/proc/self/fd/${handle.fd}`;

export const byDescriptor: Descriptors = {
  childPath: (folder, name) => `${ofDescriptor(folder)}/${name}`,
  folderPath: ofDescriptor,
  locationOf: (opened) => readlink(ofDescriptor(opened)),
};

export const byName: Descriptors = {
  childPath: ({ path }, name) => `${path}/${name}`,
  folderPath: ({ path }) => path,
  locationOf: async ({ handle, path }) => {
    const real = await realpath(path);
    const [there, here] = await Promise.all([
      stat(real, { bigint: true }),
      handle.stat({ bigint: true }),
    ]);
    return there.dev === here.dev && there.ino === here.ino ? real : undefined;
  },
};

export const descriptorsOf = (platform: string): Descriptors =>
  platform === 'linux' ? byDescriptor : byName;
