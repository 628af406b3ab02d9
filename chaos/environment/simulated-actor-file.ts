/** The file in which a simulated standalone node stores its actors. It outlives the node's process. */
import { ActorTable, memoryActorDatabase } from '../../store/index.ts';
import type { SimulatedLife } from './simulated-life.ts';

export class SimulatedActorFile {
  #image: Uint8Array | undefined;

  /** Opens a copy, so that a process that has died can no longer change the file. */
  open(life: SimulatedLife): ActorTable {
    const database = memoryActorDatabase();
    if (this.#image) database.deserialize(this.#image);
    const save = (): void => {
      if (database.isOpen) this.#image = database.serialize();
    };
    life.onDeath(save);
    return new (class extends ActorTable {
      override close(): void {
        if (life.isAlive) save();
        super.close();
      }
    })(database, 'simulated disk');
  }
}
