/** One call of `update` in a consistent bucket: its change, how far it has come, and its result. */
import type { Trace } from "@kvorum/core/client";
import { tell } from "../buckets/found.js";
import { contentTypeOf } from "../buckets/kept.js";
import { isThenable } from "../buckets/values.js";
import { KvorumError, ValidationError, type Wait } from "../errors.js";
import type { Key } from "../key.js";
import { after } from "../waits/after.js";
import type { Deadline } from "../waits/deadline.js";
import type { ConsistentUpdateOptions, Versioned } from "./options.js";
import { versioned, type Held, type Registers } from "./registers.js";

/** What a change wants the key to hold. */
interface Draft<T> extends Pick<Held, "bytes" | "contentType"> {
  readonly value: T;
}

/** Even an error counts only when the value that the change has seen is known to have been the key's. */
export type Tried<T> = Draft<T> | { readonly error: unknown };

export class Update<T> {
  readonly begunMs = performance.now();
  readonly result: Promise<Versioned<T>>;
  /** With `write`, its change may take effect. */
  waitsFor: Wait = "turn";
  /** How often another client has changed the key first. */
  losses = 0;
  /** False once a reservation was refused: a node may take larger values than a transaction does. */
  mayReserve = true;
  #isSettled = false;
  #settle: (outcome: () => Versioned<T>) => void = () => {};

  constructor(
    readonly registers: Registers<T>,
    readonly key: Key,
    readonly change: (current: T | undefined) => T | Promise<T>,
    readonly options: ConsistentUpdateOptions,
    readonly deadline: Deadline,
  ) {
    const settled = new Promise<() => Versioned<T>>((settle) => (this.#settle = settle));
    this.result = deadline.within("turn", settled).then(
      (outcome) => outcome(),
      (reason: unknown) => this.#giveUp(reason),
    );
  }

  /** An abort counts at once: its rejection arrives only after the changes of a round have run. */
  get isOver(): boolean {
    return this.#isSettled || this.deadline.ends.signal?.aborted === true;
  }

  /** Runs the change on a value of its own, so that one which modifies its argument spoils no other. Never throws or rejects. */
  try(held: Held | undefined): Tried<T> | Promise<Tried<T>> {
    const { registers, change, deadline } = this;
    const draftOf = (value: T): Draft<T> | Promise<Draft<T>> => {
      if (value === undefined)
        throw new ValidationError("bad-value", "the update gave undefined: return the new value, or use delete");
      const contentType = contentTypeOf(registers.codec, held === undefined ? [] : [held]);
      return after(registers.encoded(value, held?.version, deadline), (bytes) => {
        registers.transport.checkSize(bytes);
        return { value, bytes, contentType };
      });
    };
    this.waitsFor = "change";
    try {
      const given = after(held && registers.decoded(held, deadline), (current) => {
        const changed = change(current);
        return isThenable(changed) ? deadline.within("change", changed).then(draftOf) : draftOf(changed);
      });
      return given instanceof Promise ? given.catch((error: unknown) => ({ error })) : given;
    } catch (error) {
      return { error };
    }
  }

  succeed(value: T, written: Held, trace: Trace | undefined): void {
    this.#isSettled = true;
    this.#settle(() => {
      tell(this.options, trace);
      return versioned(value, written, this.options.explain ? trace : undefined);
    });
  }

  fail(error: unknown): void {
    this.#isSettled = true;
    this.#settle(() => {
      throw error;
    });
  }

  /** The deadline does not know how far the update has come. */
  #giveUp(reason: unknown): never {
    this.#isSettled = true;
    if (!(reason instanceof KvorumError) || reason === this.deadline.ends.signal?.reason) throw reason;
    const error = reason.code === "timeout" ? this.deadline.over(this.waitsFor) : reason;
    if (this.losses > 0) error.message += `; other clients have changed the key first ${this.losses} times`;
    throw Object.defineProperty(error, "effect", { value: this.waitsFor === "write" ? "unknown" : "none" });
  }
}

/** A shared request lasts as long as any of its updates waits. */
export function sharedBy(updates: readonly { readonly deadline: Deadline }[]): Deadline {
  return updates.reduce((last, each) => (each.deadline.endMs > last.deadline.endMs ? each : last)).deadline.shared();
}
