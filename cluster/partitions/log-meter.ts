/** The usage that the records of a partition's log carry, until the ledger has confirmed it. */
import {
  type Log,
  type MeterEntry,
  type MeterReading,
  positionAfter,
} from '../../contracts/index.ts';

/** Beyond this many records, a ledger that stays unavailable no longer keeps the log from being trimmed. */
const RECORDS_MAX = 50_000;

export class LogMeter {
  /** The highest position so far. */
  position = 0;
  readonly #log: Log;
  #records: { readonly sequence: number; readonly entries: readonly MeterEntry[] }[] = [];

  constructor(log: Log) {
    this.#log = log;
  }

  /** The log may be trimmed up to this sequence. */
  get confirmedUpTo(): number {
    return (this.#records[0]?.sequence ?? Infinity) - 1;
  }

  entryOf(reading: MeterReading): MeterEntry {
    this.position = positionAfter(this.position, reading[1]);
    return [this.position, ...reading];
  }

  /** Takes the entries of a record that the log has. */
  add(sequence: number, entries: readonly MeterEntry[] = []): void {
    const last = entries.at(-1);
    if (!last) return;
    this.position = Math.max(this.position, last[0]);
    if (this.#records.push({ sequence, entries }) <= RECORDS_MAX) return;
    const dropped = this.#records.splice(0, RECORDS_MAX / 10);
    this.#log.error('usage is not counted, because its ledger stays unavailable', {
      records: dropped.length,
    });
  }

  pending(): { readonly entries: readonly MeterEntry[]; readonly confirm: () => void } {
    const upTo = this.#records.at(-1)?.sequence ?? 0;
    return {
      entries: this.#records.flatMap(({ entries }) => entries),
      confirm: () => {
        this.#records = this.#records.filter(({ sequence }) => sequence > upTo);
      },
    };
  }
}
