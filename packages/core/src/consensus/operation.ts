/**
 * An operation on a register is a pure function and its argument. It is sent to the proposer as the function's name,
 * and runs there in the key's queue, so nothing can come between its read and its write.
 */
import type { Reader, Writer } from "../base/bytes.js";
import type { Failure, Outcome } from "../base/failure.js";
import type { Stamp } from "../base/hlc.js";
import type { Computation, Primitives } from "../base/primitives.js";
import type { Ballot } from "./ballot.js";
import type { NeedsPermit, Permit } from "./permit.js";
import type { OperationName } from "./receipts.js";
import type { Content, Register } from "./register.js";
import type { Published } from "./streams/outbox.js";

/**
 * The environment in which a register's function runs: all that it may use besides the key's content and its own
 * argument.
 */
export interface Occasion {
  /** The ballot of this operation. If it writes a value, this becomes the value's version. */
  readonly ballot: Ballot;
  /** The proposer's time, in milliseconds since the epoch. */
  readonly nowMs: number;
  /** The hybrid timestamp for a value that this operation writes. */
  readonly stamp: Stamp;
  readonly primitives: Primitives;
  /**
   * A function on registers can name an expensive part of its work (`workOn`), such as applying a large patch to the
   * key's present value. If the proposer has run that part beforehand, for example in a worker process, this is its
   * result.
   */
  readonly computed?: Outcome<unknown> | undefined;
}

export interface Work {
  readonly computation: Computation<unknown, unknown>;
  readonly input: unknown;
}

/**
 * What a register's function returns. The caller gets it only once a majority has accepted the state on which it is
 * based.
 * - `done`: the operation has succeeded. `next` is the new content, if it changes. `result` is for the caller, who with
 *   `shows` gets the content too.
 * - `refused`: it changes nothing, for example because its condition has failed.
 * - `blocked`: it changes nothing, and must run again when the transaction's intent on the key is resolved.
 * - `shown`: it changes nothing, and the caller gets the content.
 */
export type RegisterStep =
  | {
      readonly kind: "done";
      readonly next?: Content | undefined;
      /**
       * The timestamp for the register's new value (`next`), if that must not be the present time. It is set when the
       * operation applies a transaction's intent: the value then keeps the time at which the intent was stored.
       */
      readonly stamp?: Stamp | undefined;
      readonly result?: Uint8Array | undefined;
      readonly shows?: true;
      /** Removes these changes from the register's outbox, because they are in the stream now. */
      readonly published?: Published;
      /** Set if `next` deletes the value because it has expired. The record in the key's stream then says so. */
      readonly isExpiry?: boolean | undefined;
    }
  | { readonly kind: "refused"; readonly failure: Failure }
  | { readonly kind: "blocked" | "shown" };

export interface RegisterFunction<Argument> {
  /**
   * Nodes call the function by this name, also across releases. So its meaning and the encoding of its argument must
   * never change.
   */
  readonly name: string;
  /**
   * Whether the function may run even if it is unclear whether the value has expired, because a clock may be wrong.
   * Other functions are rejected with `clock-skew` then.
   */
  readonly runsInDoubt?: boolean;
  /**
   * Computes the operation's effect on the key's content. An expired value has already been deleted when this is
   * called.
   */
  apply(content: Content, argument: Argument, occasion: Occasion): RegisterStep;
  /**
   * Describes the expensive part of `apply`, if there is one. The proposer may run it in a worker process first, while
   * the key's other operations wait.
   */
  workOn?(content: Content, argument: Argument): Work | undefined;
  /**
   * For a compare-and-set: the version that the key must have for the operation to succeed. If the key still has that
   * version, no earlier attempt of the operation has taken effect. That is certain even if receipts were lost.
   */
  replaces?(argument: Argument): Ballot | undefined;
  write(writer: Writer, argument: Argument): void;
  /**
   * Decodes the function's argument, which `write` has encoded for sending the operation to the proposer.
   * @throws MalformedError if the bytes are not a valid argument
   */
  read(reader: Reader): Argument;
}

export interface Operation<Argument = unknown> {
  readonly function: RegisterFunction<Argument>;
  readonly argument: Argument;
  /**
   * The operation's idempotency key. With one, it leaves a receipt, and takes effect at most once. Without one, it must
   * be harmless to repeat.
   */
  readonly name?: OperationName | undefined;
  readonly permit?: Permit | undefined;
}

/** The parts of a register that a read returns: its content and its timestamp. */
export type Seen = Pick<Register, "content" | "stamp">;

/**
 * The proposer's response to an operation on a register: it has succeeded (`done`), was rejected (`refused`), must wait
 * for a transaction (`blocked`), has only read the content (`shown`), or would change unique values (`needs-permit`).
 *
 * For `done`, `ballot` is the ballot under which the operation ran. A retry gets the ballot of the attempt that took
 * effect, that attempt's result if it was small, and the register's present content.
 */
export type Answer =
  | { readonly kind: "done"; readonly ballot: Ballot; readonly result: Uint8Array; readonly seen: Seen | undefined }
  | { readonly kind: "refused"; readonly failure: Failure }
  | { readonly kind: "blocked" | "shown"; readonly seen: Seen }
  | NeedsPermit;
