import fs from 'node:fs';
import { vi } from 'vitest';

/** Makes background fsyncs block, because virtual time does not wait for the thread pool. Returns a function that undoes it. */
export function blockOnFsync(): () => void {
  const fsync = vi.spyOn(fs, 'fdatasync').mockImplementation((file, done) => {
    fs.fdatasyncSync(file);
    done(null);
  });
  return () => fsync.mockRestore();
}
