/** One call of `update`: its `change` function, its progress through the queue, and its result. */
import { tell } from "../found.js";
import { contentTypeOf } from "../../options/kept.js";
import type { UpdateOptions } from "../../options/buckets.js";
import { accepted, isThenable } from "../values.js";
import type { Source } from "../../values/codecs/edits/source.js";
import { mayReadOtherwise } from "../../values/codecs/merge-aids.js";
import { KvorumError, noValueError, ValidationError, type Wait } from "../../base/errors.js";
import type { Key } from "../../base/key.js";
import { after } from "../../base/waits/after.js";
import { inTime, type Deadline } from "../../base/waits/deadline.js";
import { repaired } from "./repair.js";
import { checkResult } from "./result-check.js";
import type { Caller, Changed, Committed, Held, Requests, Target } from "./target.js";

/** The new value that an update's function has returned, both decoded and in stored form. */
interface Draft<T> extends Pick<Changed, "bytes" | "contentType" | "initial"> {
  readonly value: T;
}

/**
 * The outcome of one run of an update's function: a new value, or an error. Even an error may be provisional. If the
 * function was given the result of an earlier update that is not written yet, the error is reported only once that
 * write has succeeded. If the write conflicts, the function runs again on the newer value. An update whose write is
 * unconditional (`runsOnce`) reports its error at once.
 */
export type Tried<T> = Draft<T> | { readonly error: unknown };

export class Update<T, Result = unknown> {
  readonly begunMs = performance.now();
  readonly result: Promise<Result>;
  /**
   * What the update is waiting for, which a timeout error reports. `turn` means that it waits for earlier updates of
   * the key. `write` means that its write is being prepared or is in flight, so the update may take effect even if it
   * times out.
   */
  waitsFor: Wait = "turn";
  /**
   * How often this update's conditional write has failed because another client changed the key first. A timeout error
   * reports this, and a strongly consistent update that keeps losing reserves its key.
   */
  losses = 0;
  /**
   * Whether `try` is currently waiting for the program's `change` function or for the codec. A timeout reports this.
   */
  #runs: "change" | "codec" = "codec";
  isOver = false;
  #resolve!: (result: Result) => void;
  #reject!: (reason: unknown) => void;
  readonly #unwatch: (() => void) | undefined;

  constructor(
    readonly target: Target<T>,
    readonly requests: Requests,
    readonly key: Key,
    readonly change: (current: T | undefined) => T | Promise<T>,
    readonly options: Pick<UpdateOptions<T>, "ttl" | "explain" | "ifExists">,
    readonly deadline: Deadline,
  ) {
    if (typeof change !== "function")
      throw new ValidationError(
        "bad-parameter",
        "update takes a function of the current value; to set fields, use patch",
      );
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#unwatch = deadline.watch(
      () => (this.waitsFor === "change" ? this.#runs : this.waitsFor),
      (reason) => this.#giveUp(reason),
    );
  }

  /**
   * Decodes `held`, the key's value, runs the update's function on it, and encodes the result. If the key has no value,
   * the function gets the option `initial`, or undefined, unless `ifExists` makes the update fail. If the schema
   * rejects `held`, the function gets the value as it is stored (repair.ts). Each update decodes its own copy, so a
   * function that modifies its argument does not affect other updates. Errors are returned as `{ error }`, so this
   * never throws or rejects.
   */
  try(held: Held | undefined): Tried<T> | Promise<Tried<T>> {
    if (held === undefined && this.options.ifExists === true) return { error: noValueError() };
    const { target, change, deadline } = this;
    let source: Source | undefined;
    let initial: Uint8Array | undefined;
    const contentType = contentTypeOf(target.codec, held === undefined ? [] : [held]);
    const checkSize = (bytes: Uint8Array): void =>
      target.transport.checkSize(bytes, this.requests.merges ? held?.bytes.length : 0);
    const draftOf = (value: T): Draft<T> | Promise<Draft<T>> => {
      // This throws a TimeoutError if the function has used up the call's time.
      deadline.left("change");
      this.#runs = "codec";
      return after(target.encoded(value, held?.version, deadline, source), (bytes) => {
        checkSize(bytes);
        const rereads = target.needsOutput === true && mayReadOtherwise(target.codec, value, bytes);
        const output = rereads ? accepted(target.codec, { bytes, contentType }, deadline) : value;
        return after(output, (shown) => ({ value: shown, bytes, contentType, initial }));
      });
    };
    const repair = async (refusal: unknown): Promise<Draft<T>> => {
      if (held === undefined) throw refusal;
      this.#runs = "change";
      const bytes = await deadline.within("change", repaired(target.codec, held, { refusal, change }, deadline));
      checkSize(bytes);
      return { value: await accepted(target.codec, { bytes, contentType }, deadline), bytes, contentType, initial };
    };
    const changedFrom = (start: Held | undefined): Draft<T> | Promise<Draft<T>> => {
      const changedValue = (current: T | undefined): Draft<T> | Promise<Draft<T>> => {
        source = start && { bytes: start.bytes, value: current };
        if (held === undefined) initial = start?.bytes;
        this.#runs = "change";
        const changed = change(current);
        const checked = (value: T): Draft<T> | Promise<Draft<T>> =>
          target.isOfClient
            ? draftOf(value)
            : after(checkResult(target.codec, start, current, value), () => draftOf(value));
        return isThenable(changed) ? deadline.within("change", changed).then(checked) : checked(changed);
      };
      let current: T | undefined | Promise<T>;
      try {
        current = start && target.decoded(start, deadline);
      } catch (refusal) {
        return repair(refusal);
      }
      return current instanceof Promise ? current.then(changedValue, repair) : changedValue(current);
    };
    this.waitsFor = "change";
    try {
      const given = after(held ?? inTime(this.requests.initial?.(), deadline), changedFrom);
      return given instanceof Promise ? given.catch((error: unknown) => ({ error })) : given;
    } catch (error) {
      return { error };
    }
  }

  succeed(value: T, own: Held, done: Committed): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#unwatch?.();
    try {
      tell(this.options, done.trace);
      this.#resolve(done.resultOf(value, own, this.options.explain ? done.trace : undefined, this) as Result);
    } catch (error) {
      this.#reject(error);
    }
  }

  fail(error: unknown): void {
    this.isOver = true;
    this.#unwatch?.();
    this.#reject(error);
  }

  /**
   * Fails the update because it has timed out or was aborted, or because its client was closed. Unless the error is the
   * program's own abort reason, this corrects its `effect`, because only the update knows whether its write is in
   * flight.
   */
  #giveUp(reason: unknown): void {
    if (reason instanceof KvorumError && reason !== this.deadline.ends.signal?.reason) {
      if (this.losses > 0) reason.message += `; other clients have changed the key first ${this.losses} times`;
      Object.defineProperty(reason, "effect", { value: this.waitsFor === "write" ? "unknown" : "none" });
    }
    this.fail(reason);
  }
}

/**
 * Returns the deadline for a request that several updates share: slightly before the latest of their deadlines, so that
 * the last of them gets the cluster's reason for a failure instead of its own timeout. The deadline normally has no
 * abort signal, because aborting one update must not fail the others. It has the update's signal only if there is just
 * one update, and its write is unconditional (`runsOnce`).
 */
export function sharedBy(updates: readonly Caller[]): Deadline {
  const { deadline, requests } = updates.reduce((last, each) =>
    each.deadline.endMs > last.deadline.endMs ? each : last,
  );
  return deadline.shared(updates.length === 1 && requests.runsOnce ? deadline.ends.signal : undefined);
}
