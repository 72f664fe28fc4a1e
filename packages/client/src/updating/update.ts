/** One call of `update`: its change, how far it has come, and its result. */
import { tell } from "../buckets/found.js";
import { contentTypeOf } from "../buckets/kept.js";
import type { UpdateOptions } from "../buckets/options.js";
import { accepted, isThenable } from "../buckets/values.js";
import type { Source } from "../codecs/edits/source.js";
import { mayReadOtherwise } from "../codecs/merge-aids.js";
import { KvorumError, noValueError, type Wait } from "../errors.js";
import type { Key } from "../base/key.js";
import { after } from "../waits/after.js";
import { inTime, type Deadline } from "../waits/deadline.js";
import { repaired } from "./repair.js";
import { checkResult } from "./result-check.js";
import type { Caller, Changed, Committed, Held, Requests, Target } from "./target.js";

/** What a change wants the key to hold. */
interface Draft<T> extends Pick<Changed, "bytes" | "contentType" | "initial"> {
  readonly value: T;
}

/** Even an error counts only when the value that the change has seen is known to have been the key's. */
export type Tried<T> = Draft<T> | { readonly error: unknown };

export class Update<T, Result = unknown> {
  readonly begunMs = performance.now();
  readonly result: Promise<Result>;
  /** With `write`, its change may take effect. */
  waitsFor: Wait = "turn";
  /** How often another client has changed the key first. */
  losses = 0;
  /** Which of the two `try` waits for. */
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
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#unwatch = deadline.watch(
      () => (this.waitsFor === "change" ? this.#runs : this.waitsFor),
      (reason) => this.#giveUp(reason),
    );
  }

  /** Runs the change on a value of its own, so that one which modifies its argument spoils no other. Never throws or rejects. */
  try(held: Held | undefined): Tried<T> | Promise<Tried<T>> {
    if (held === undefined && this.options.ifExists === true) return { error: noValueError() };
    const { target, change, deadline } = this;
    let source: Source | undefined;
    let initial: Uint8Array | undefined;
    const contentType = contentTypeOf(target.codec, held === undefined ? [] : [held]);
    const checkSize = (bytes: Uint8Array): void =>
      target.transport.checkSize(bytes, this.requests.merges ? held?.bytes.length : 0);
    const draftOf = (value: T): Draft<T> | Promise<Draft<T>> => {
      // Throws if the change has used up the time.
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

  /** The deadline does not know whether the update may have taken effect. */
  #giveUp(reason: unknown): void {
    if (reason instanceof KvorumError && reason !== this.deadline.ends.signal?.reason) {
      if (this.losses > 0) reason.message += `; other clients have changed the key first ${this.losses} times`;
      Object.defineProperty(reason, "effect", { value: this.waitsFor === "write" ? "unknown" : "none" });
    }
    this.fail(reason);
  }
}

/** A shared request lasts as long as any of its updates waits. An abort ends a request that has no condition, unless others wait for it. */
export function sharedBy(updates: readonly Caller[]): Deadline {
  const { deadline, requests } = updates.reduce((last, each) =>
    each.deadline.endMs > last.deadline.endMs ? each : last,
  );
  return deadline.shared(updates.length === 1 && requests.runsOnce ? deadline.ends.signal : undefined);
}
