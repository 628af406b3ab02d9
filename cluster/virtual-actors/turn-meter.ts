/** The usage of a partition's actors. Each tenant has one open row, which is committed with the turns that it counts. */
import {
  addMetered,
  type Clock,
  type MeterBatch,
  type MeterEntry,
  type Metered,
} from '../../contracts/index.ts';
import type { Row } from '../../store/index.ts';
import type { ActorPartition } from './storage/actor-partition.ts';
import { FIELD, OUTBOX_KEY, sortable, withPrefix } from './storage/fields.ts';

const DAY_MS = 86_400_000;
const fieldOf = ([position]: MeterEntry): string => FIELD.usage + sortable(position);

export class TurnMeter {
  readonly #partition: ActorPartition;
  readonly #clock: Clock;
  readonly #open = new Map<string, MeterEntry>();
  readonly #unwritten = new Set<MeterEntry>();

  constructor(partition: ActorPartition, clock: Clock) {
    this.#partition = partition;
    this.#clock = clock;
    partition.lastRows = () => this.#takeRows();
  }

  readonly add = (tenant: string, amounts: Metered): void => {
    const dayMs = Math.floor(this.#clock.wallMs() / DAY_MS) * DAY_MS;
    const open = this.#open.get(tenant);
    const entry: MeterEntry =
      open?.[2] === dayMs ? open : [this.#partition.nextNumber(), tenant, dayMs, {}];
    addMetered(entry[3], amounts);
    this.#open.set(tenant, entry);
    this.#unwritten.add(entry);
  };

  /** Returns the rows that have changed. A turn that stores nothing waits for no write, so a later one takes its usage along. */
  #takeRows(): Row[] {
    const rows = Array.from(
      this.#unwritten,
      (entry): Row => [OUTBOX_KEY, fieldOf(entry), JSON.stringify(entry)],
    );
    this.#unwritten.clear();
    return rows;
  }

  write(): void {
    if (this.#unwritten.size > 0) void this.#partition.commit(this.#takeRows());
  }

  /** Closes the open rows, and returns them with those that earlier owners have left. */
  async batch(): Promise<MeterBatch | undefined> {
    const partition = this.#partition;
    if (!partition.isHeld) return undefined;
    this.write();
    this.#open.clear();
    const rows = partition.view(OUTBOX_KEY).range(withPrefix(FIELD.usage));
    const entries = Array.from(rows, ([, text]): MeterEntry => JSON.parse(text));
    if (entries.length === 0 || !(await partition.durable(OUTBOX_KEY)).ok) return undefined;
    const confirm = () =>
      partition.commit(entries.map((entry) => [OUTBOX_KEY, fieldOf(entry), null]));
    return { source: partition.channel, entries, confirm };
  }
}
