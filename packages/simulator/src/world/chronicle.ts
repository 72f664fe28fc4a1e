/** Publishes the events of a world to its listeners, counts the effects of faults, and adds both to the run's digest. */
import type { RunDigest } from "../digest.js";
import type { WorldEvent, WorldListener } from "./world.js";

export class Chronicle {
  /** How often each kind of fault had an effect. */
  readonly faults = new Map<string, number>();
  readonly #begun = new Set<string>();
  readonly #listeners = new Set<WorldListener>();

  constructor(readonly digest: RunDigest) {}

  on(listener: WorldListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  tell(event: WorldEvent): void {
    this.digest.text(event.kind);
    for (const listener of this.#listeners) listener(event);
  }

  /** A fault begins or ends. */
  fault(fault: string, node: string, about = ""): void {
    this.digest.text(fault + node + about);
    this.#begun.add(fault);
    this.tell({ kind: "fault", fault, node, about });
  }

  /** Whether a fault of this kind was ever begun, with or without an effect. */
  hasBegun(fault: string): boolean {
    return this.#begun.has(fault);
  }

  /** A fault has had an effect. */
  bit(fault: string): void {
    this.faults.set(fault, (this.faults.get(fault) ?? 0) + 1);
  }
}
