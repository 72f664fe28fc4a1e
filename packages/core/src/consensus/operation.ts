/**
 * An operation on a register: a pure function and its argument. It travels to the proposer by the function's name, and
 * runs there in the key's queue, so nothing can come between its read and its write.
 */
import type { Reader, Writer } from "../base/bytes.js";
import type { Failure, Outcome } from "../base/failure.js";
import type { Stamp } from "../base/hlc.js";
import type { Computation, Primitives } from "../base/primitives.js";
import type { Ballot } from "./ballot.js";
import type { OperationName } from "./receipts.js";
import type { Content, Register } from "./register.js";
import type { Published } from "./streams/outbox.js";

/** What a function may know beside the content and its argument. */
export interface Occasion {
  /** The operation's own ballot: the version of a value that it writes. */
  readonly ballot: Ballot;
  /** The proposer's time, in milliseconds since the epoch. */
  readonly nowMs: number;
  /** The timestamp of the versions that the round makes. */
  readonly stamp: Stamp;
  readonly primitives: Primitives;
  /** The outcome of the function's `workOn` for this content, if it was computed ahead. */
  readonly computed?: Outcome<unknown> | undefined;
}

export interface Work {
  readonly computation: Computation<unknown, unknown>;
  readonly input: unknown;
}

/**
 * What a function decides. The caller hears of it only when a majority has voted for the state that it was decided on.
 * - `done`: with `next` it changes the register. `result` is for the caller, who with `shows` gets the content too.
 * - `refused`: it changes nothing, for example because its condition has failed.
 * - `blocked`: it changes nothing, and must run again when the key's intent is resolved.
 * - `shown`: it changes nothing, and the caller gets the content.
 */
export type RegisterStep =
  | {
      readonly kind: "done";
      readonly next?: Content | undefined;
      /** If `next` has a version that an earlier round has made, its stamp. */
      readonly stamp?: Stamp | undefined;
      readonly result?: Uint8Array | undefined;
      readonly shows?: true;
      /** These changes leave the outbox. */
      readonly published?: Published;
      /** For the key's stream: `next` deletes a value because it has expired. */
      readonly isExpiry?: boolean | undefined;
    }
  | { readonly kind: "refused"; readonly failure: Failure }
  | { readonly kind: "blocked" | "shown" };

export interface RegisterFunction<Argument> {
  /** Members know the function by this name, so its meaning and its bytes never change. */
  readonly name: string;
  /** It also runs while it is in doubt whether the value has expired. */
  readonly runsInDoubt?: boolean;
  /** A value that has expired is deleted before. */
  apply(content: Content, argument: Argument, occasion: Occasion): RegisterStep;
  /** The part of `apply` that may take long. The proposer may have it computed elsewhere, while the key waits. */
  workOn?(content: Content, argument: Argument): Work | undefined;
  /** The one version that the operation can replace, if there is such. It settles retries whose receipt may be gone. */
  replaces?(argument: Argument): Ballot | undefined;
  write(writer: Writer, argument: Argument): void;
  /** @throws MalformedError */
  read(reader: Reader): Argument;
}

export interface Operation<Argument = unknown> {
  readonly function: RegisterFunction<Argument>;
  readonly argument: Argument;
  /** With a name it leaves a receipt, and takes effect at most once. Without, it must be harmless to repeat. */
  readonly name?: OperationName | undefined;
}

/** A register as a reader gets it. */
export type Seen = Pick<Register, "content" | "stamp">;

/**
 * How an operation has ended.
 * - `done`: `ballot` is the operation's own. A retry gets that of its first attempt, with the result if that was small,
 *   and with what the register has now.
 */
export type Answer =
  | { readonly kind: "done"; readonly ballot: Ballot; readonly result: Uint8Array; readonly seen: Seen | undefined }
  | { readonly kind: "refused"; readonly failure: Failure }
  | { readonly kind: "blocked" | "shown"; readonly seen: Seen };
