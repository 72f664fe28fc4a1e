/**
 * Writes to the cluster's internal registers, such as a DynamoDB table's definition, after which the writer has more
 * work to do. Such a write sets a *mark* in the register's `intent` field, which the writer removes when it has
 * finished. If the writer dies, the background search for intents finds the mark, so that the work is completed (I446).
 * Unlike with a transaction's intent, the new value takes effect at once.
 */
import { compareBallots, readBallot, writeBallot, type Ballot } from "./ballot.js";
import { WRITE, type Write } from "./functions.js";
import type { RegisterFunction } from "./operation.js";

export const MARK = Uint8Array.of(1);
/**
 * The result of `WRITE_MARKED` and `UNMARK`, the functions that set and remove a flag on an internal register. The flag
 * says that the writer still has follow-up work to do, as after changing a DynamoDB table's definition. If the writer
 * dies, a background search finds the flag, so that the work is completed.
 *
 * The result carries no information. It has one byte only because an API takes an empty result to mean that the
 * operation's real result is no longer known.
 */
const RESULT = Uint8Array.of(0);

export const WRITE_MARKED: RegisterFunction<Write> = {
  ...WRITE,
  name: "write-marked",
  apply(content, write, occasion) {
    const step = WRITE.apply({ ...content, intent: undefined }, write, occasion);
    return step.kind === "done" ? { ...step, next: step.next && { ...step.next, intent: MARK }, result: RESULT } : step;
  },
};

export interface Unmark {
  /**
   * A write to an internal register, such as a DynamoDB table's definition, can flag the register until its writer has
   * finished the work that follows from the write (`WRITE_MARKED`). This is the version that the write created, whose
   * flag is now to be removed. If the register has a later version, the flag belongs to a later write, and stays.
   */
  readonly version: Ballot;
  /** For how long the value is kept from now on, in milliseconds. 0 means that it never expires. */
  readonly lifeMs: number;
}

export const UNMARK: RegisterFunction<Unmark> = {
  name: "unmark",
  apply({ version, value, intent }, argument, { nowMs }) {
    if (intent === undefined || compareBallots(version, argument.version) !== 0)
      return { kind: "done", result: RESULT };
    const expiresAtMs = argument.lifeMs === 0 ? undefined : Math.ceil(nowMs) + argument.lifeMs;
    const next = { version, value: value && { ...value, expiresAtMs }, intent: undefined };
    return { kind: "done", next, result: RESULT };
  },
  write(writer, { version, lifeMs }) {
    writeBallot(writer, version);
    writer.uvarint(lifeMs);
  },
  read: (reader) => ({ version: readBallot(reader), lifeMs: reader.uvarint() }),
};
