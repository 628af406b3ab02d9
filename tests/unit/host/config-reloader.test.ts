import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { failure, success } from '../../../contracts/index.ts';
import { ConfigReloader, FileChanges } from '../../../host/index.ts';

function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'skein-reload-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, 'limit');
}

/** Follows a file that holds a number. */
function follow(file: string, keepsLastValid: boolean) {
  const counts = { reads: 0, errors: 0 };
  const read = () => {
    counts.reads++;
    if (!existsSync(file)) return success(undefined);
    const limit = Number(readFileSync(file, 'utf8'));
    return limit > 0 ? success(limit) : failure('FILE_UNREADABLE', { file, reason: 'no number' });
  };
  const onError = () => void counts.errors++;
  return { counts, limit: new ConfigReloader({ files: [file], read, keepsLastValid, onError }) };
}

describe('ConfigReloader', () => {
  it('reads a file only when it has been created, changed or deleted', () => {
    const file = newFile();
    const { limit, counts } = follow(file, false);
    const twice = () => [limit.current(), limit.current()].map(({ value }) => value);
    expect(twice()).toEqual([undefined, undefined]);
    writeFileSync(file, '1');
    expect(twice()).toEqual([1, 1]);
    writeFileSync(file, '20');
    expect(twice()).toEqual([20, 20]);
    rmSync(file);
    expect(twice()).toEqual([undefined, undefined]);
    expect(counts.reads).toBe(4);
  });

  it.each([
    { keepsLastValid: true, expected: { ok: true, value: 1 } },
    { keepsLastValid: false, expected: { ok: false } },
  ])('reports an invalid file once (keepsLastValid: $keepsLastValid)', (each) => {
    const file = newFile();
    const { limit, counts } = follow(file, each.keepsLastValid);
    writeFileSync(file, '1');
    limit.current();
    writeFileSync(file, 'typo');
    expect([limit.current(), limit.current()]).toMatchObject([each.expected, each.expected]);
    expect(counts.errors).toBe(1);
    writeFileSync(file, '20');
    expect(limit.current()).toEqual(success(20));
  });

  it('fails when the first version of a file is invalid', () => {
    const file = newFile();
    const { limit } = follow(file, true);
    limit.current();
    writeFileSync(file, 'typo');
    expect(limit.current().ok).toBe(false);
  });
});

it('FileChanges reports a change once the file has stopped changing', () => {
  const file = newFile();
  const changes = new FileChanges(file);
  changes.hasChanged();
  writeFileSync(file, 'half');
  expect(changes.hasChangedAndSettled()).toBe(false);
  writeFileSync(file, 'half and the rest');
  const polls = [1, 2, 3].map(() => changes.hasChangedAndSettled());
  expect(polls).toEqual([false, true, false]);
});
