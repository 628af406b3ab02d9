/** A JSON value in memory that the threads of a process share. One thread writes it, and any reads it. */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

/** The header holds a sequence lock, which is odd during a write, and the length of the content. */
const [SEQUENCE, LENGTH] = [0, 1];
const HEADER_BYTES = 8;
/** Only address space is reserved, until a value needs it. */
const BYTES_MAX = 64 * 1024 * 1024;

/** Found by its name. Reads never block the writer. */
export class SharedValue<T> {
  readonly #name: string;
  readonly #memory: SharedArrayBuffer;
  readonly #header: Int32Array;

  /** Allocates the memory. Only threads that start afterwards can find it. */
  static create<T>(name: string): SharedValue<T> {
    const memory = new SharedArrayBuffer(HEADER_BYTES, { maxByteLength: BYTES_MAX });
    setEnvironmentData(name, memory);
    return new SharedValue(name, memory);
  }

  static find<T>(name: string): SharedValue<T> | undefined {
    const memory = getEnvironmentData(name);
    return memory instanceof SharedArrayBuffer ? new SharedValue(name, memory) : undefined;
  }

  private constructor(name: string, memory: SharedArrayBuffer) {
    this.#name = name;
    this.#memory = memory;
    this.#header = new Int32Array(memory, 0, 2);
  }

  /** Changes with every write. */
  get version(): number {
    return Atomics.load(this.#header, SEQUENCE);
  }

  /** @throws RangeError if the value is larger than 64 MiB */
  write(value: T): void {
    const bytes = Buffer.from(JSON.stringify(value));
    this.#memory.grow(Math.max(this.#memory.byteLength, HEADER_BYTES + bytes.length));
    Atomics.add(this.#header, SEQUENCE, 1);
    new Uint8Array(this.#memory, HEADER_BYTES).fill(0).set(bytes);
    Atomics.store(this.#header, LENGTH, bytes.length);
    Atomics.add(this.#header, SEQUENCE, 1);
  }

  /** Returns undefined before the first write. */
  read(): T | undefined {
    for (;;) {
      const { version } = this;
      const length = Atomics.load(this.#header, LENGTH);
      const copy = Buffer.from(new Uint8Array(this.#memory, HEADER_BYTES, length));
      if (version % 2 === 0 && version === this.version)
        return length === 0 ? undefined : JSON.parse(copy.toString());
    }
  }

  /** Lets the memory be freed once no thread uses it. */
  release(): void {
    if (getEnvironmentData(this.#name) === this.#memory)
      setEnvironmentData(this.#name, undefined as never);
  }
}
