/**
 * A write to one of the cluster's own registers whose writer has more to do. It leaves a mark in the place of an intent,
 * so the upkeep of registers finds it even if the writer dies (I446). The value counts at once.
 */
import { compareBallots, readBallot, writeBallot, type Ballot } from "./ballot.js";
import { WRITE, type Write } from "./functions.js";
import type { RegisterFunction } from "./operation.js";

const MARK = Uint8Array.of(1);
/** An API takes an empty result as one that is forgotten. */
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
  /** The mark of a later version stays. */
  readonly version: Ballot;
  /** For how long the value is kept from now on; 0 for ever. */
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
