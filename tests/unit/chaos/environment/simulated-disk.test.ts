import { describe, expect, it } from 'vitest';
import { DiskError, SimulatedDisk, seededRandom } from '../../../../chaos/environment/index.ts';

const row = (sequence: number) => ({ sequence, event: `event ${sequence}`, hash: `h${sequence}` });
const sequencesOn = (disk: SimulatedDisk) => disk.rowsAfter(0).map(({ sequence }) => sequence);

describe('a simulated disk', () => {
  it('keeps what was flushed when the power fails', () => {
    const disk = new SimulatedDisk();
    disk.commit([row(1), row(2)], '2');
    disk.flush();
    expect(disk.losePower(seededRandom(1))).toBe(false);
    expect([sequencesOn(disk), disk.head]).toEqual([[1, 2], '2']);
  });

  it('loses only falsely flushed commits in a power failure', () => {
    const outcomes = new Set<string>();
    for (let seed = 0; seed < 50; seed++) {
      const disk = new SimulatedDisk();
      disk.commit([row(1)], '1');
      disk.flush();
      disk.faults.isLying = true;
      disk.commit([row(2), row(3)], '3');
      disk.flush();
      disk.commit([row(4)], '4');
      disk.flush();
      expect(disk.losePower(seededRandom(seed))).toBe(true);
      expect(disk.rowAt(1)).toBeDefined();
      expect(disk.rowAt(4) === undefined || disk.head !== '4').toBe(true);
      outcomes.add(`${sequencesOn(disk)} head ${disk.head}`);
    }
    expect([...outcomes].sort()).toEqual([
      '1 head 1',
      '1,2 head 1',
      '1,2,3 head 1',
      '1,2,3 head 3',
      '1,2,3,4 head 3',
    ]);
  });

  it('loses nothing if a real flush follows a false one', () => {
    const disk = new SimulatedDisk();
    disk.faults.isLying = true;
    disk.commit([row(1)], '1');
    disk.flush();
    disk.faults.isLying = false;
    disk.commit([row(2)], '2');
    disk.flush();
    expect(disk.losePower(seededRandom(1))).toBe(false);
    expect(sequencesOn(disk)).toEqual([1, 2]);
  });

  it('rejects a whole transaction when it is full', () => {
    const disk = new SimulatedDisk();
    disk.faults.isFull = true;
    expect(() => disk.commit([row(1)], '1')).toThrow(DiskError);
    expect([sequencesOn(disk), disk.head]).toEqual([[], undefined]);
  });

  it('changes one character of one row', () => {
    const disk = new SimulatedDisk();
    disk.commit([row(1), row(2)], '2');
    disk.flush();
    const changed = disk.flip(seededRandom(3)) ?? 0;
    expect(disk.rowAt(changed)?.event).not.toBe(`event ${changed}`);
    expect(disk.rowAt(3 - changed)?.event).toBe(`event ${3 - changed}`);
  });

  it('may lose unflushed commits without losing a confirmed one', () => {
    const disk = new SimulatedDisk();
    disk.commit([row(1)], '1');
    disk.flush();
    disk.commit([row(2), row(3)], '3');
    expect(disk.losePower(seededRandom(1))).toBe(false);
    expect([sequencesOn(disk), disk.head]).toEqual([[1], '1']);
  });
});
