/** Sends the requests that find and repair stuck actors to the owners of their partitions. */
import {
  type FailingWorkList,
  type RepairResult,
  type Result,
  resultOf,
  valueIn,
} from '../../contracts/index.ts';
import { replyIn } from './actor-queries.ts';
import type { RepairRequest } from './repairs.ts';
import type { Router } from './router.ts';
import { checkAddress, type VirtualAddress } from './virtual-address.ts';

/** This covers the failover of a partition. */
const REQUEST_MS = 20_000;

/** Each method can fail as `ActorQueries` does. */
export class RepairRequests {
  readonly #opened: () => Promise<Result<Router>>;

  constructor(opened: () => Promise<Result<Router>>) {
    this.#opened = opened;
  }

  repair(actor: VirtualAddress, request: RepairRequest): Promise<Result<RepairResult>> {
    return resultOf(async () => {
      const router = valueIn(checkAddress(actor.kind, actor.key) ?? (await this.#opened()));
      return replyIn(await router.request({ ...actor, timeoutMs: REQUEST_MS }, '$repair', request));
    });
  }

  /** Lists the reminders and messages of one actor that have failed at least once. */
  failingOf(actor: VirtualAddress): Promise<Result<FailingWorkList>> {
    return resultOf(async () => {
      const router = valueIn(checkAddress(actor.kind, actor.key) ?? (await this.#opened()));
      return replyIn(await router.request({ ...actor, timeoutMs: REQUEST_MS }, '$failing', ''));
    });
  }

  /** Lists the reminders and messages that keep failing, among the keys of a type that start with a prefix. */
  failingAmong(kind: string, prefix: string): Promise<Result<FailingWorkList>> {
    return resultOf(async () => {
      const router = valueIn(await this.#opened());
      const asked = Array.from({ length: router.placement.count }, (_, partition) =>
        router.request({ kind, key: '', partition, timeoutMs: REQUEST_MS }, '$failing', prefix),
      );
      const lists = (await Promise.all(asked)).map(replyIn);
      return {
        failing: lists.flatMap(({ failing }) => failing),
        isTruncated: lists.some(({ isTruncated }) => isTruncated),
      };
    });
  }
}
