/**
 * Refuses new keys while the node's memory is full, as measured by gauge.ts, and reports that to the operator as a
 * fault, like a full disk (decision 116, I2520 to I2523).
 */
import { WAYS_TO_MEMORY, type Faults, type KeyRoom, type Log } from "@kvorum/core";

/**
 * How full the node's memory is. `room`: new keys are accepted. `full`: they are refused, except for keys that take the
 * place of removed ones, and for the kinds of record that a delete may need (tombstones, and records of the system
 * bucket). `exhausted`: those are refused too.
 */
export const Fullness = { room: 0, full: 1, exhausted: 2 } as const;
export type Fullness = (typeof Fullness)[keyof typeof Fullness];

export class KeyAdmission implements KeyRoom {
  #fullness: Fullness = Fullness.room;
  /**
   * How many more records were removed than added since the memory became full. A hash table of the store's key index
   * shrinks only after many of its entries are gone, so a few deletes free no measurable memory. But each leaves a free
   * slot in the table, so one new key is accepted for each, unless the memory is `exhausted`.
   */
  #freeSlots = 0;

  constructor(
    private readonly faults: Faults,
    private readonly log: Log,
  ) {}

  get fullness(): Fullness {
    return this.#fullness;
  }

  get #refusesKeys(): boolean {
    return this.#fullness === Fullness.exhausted || (this.#fullness === Fullness.full && this.#freeSlots <= 0);
  }

  admit(isReserved: boolean): boolean {
    if (this.#fullness === Fullness.room) return true;
    if (isReserved ? this.#fullness === Fullness.exhausted : this.#refusesKeys) {
      this.faults.count("memory-full");
      return false;
    }
    this.#addFreeSlots(-1);
    return true;
  }

  release(): void {
    if (this.#fullness !== Fullness.room) this.#addFreeSlots(1);
  }

  /**
   * Sets how full the memory is, by the latest measurement. Reports a fault when the memory becomes full, and logs when
   * it has room again.
   */
  update(fullness: Fullness): void {
    const hadRoom = this.#fullness === Fullness.room;
    const hasRoom = fullness === Fullness.room;
    this.#fullness = fullness;
    if (hasRoom) this.#freeSlots = 0;
    if (hadRoom && !hasRoom)
      this.faults.report("memory-full", `the memory is full: this member stores no new keys; ${WAYS_TO_MEMORY}`);
    if (hasRoom && !hadRoom) this.log("info", "the memory has room for new keys again");
    this.faults.lasts("memory-full", this.#refusesKeys);
  }

  #addFreeSlots(count: number): void {
    this.#freeSlots += count;
    this.faults.lasts("memory-full", this.#refusesKeys);
  }
}
