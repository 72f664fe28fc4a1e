/**
 * The steps in the life of a transaction's record. Each runs in the record's queue, so it is a compare-and-set, and
 * each is harmless to repeat at any later time. One that changes nothing shows the record instead.
 *
 * A record expires only to free its room. So while its expiry is in doubt, it counts as kept.
 */
import { equalBytes } from "../../base/bytes.js";
import { stampMs } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { READ } from "../functions.js";
import type { Occasion, RegisterFunction, RegisterStep } from "../operation.js";
import { readAttempt, writeAttempt, type Attempt } from "./intent.js";
import { ABORTED, encodeRecord, isOfAttempt, readDecision, readProposal, recordIn, UNDECIDED } from "./record.js";
import { writeDecision, writeProposal, type Decision, type Proposal, type TransactionRecord } from "./record.js";

const SHOWN: RegisterStep = { kind: "shown" };
/** A record has this in the place of an intent until it is finished. So it does not expire, and the search for intents finds it. */
const UNFINISHED = Uint8Array.of(0);

/** A plain read refuses a value whose expiry is in doubt. */
export const SHOW: RegisterFunction<undefined> = {
  ...READ,
  name: "transaction-show",
  runsInDoubt: true,
  apply: () => SHOWN,
};

/** Begins an attempt, unless one is pending or has given an answer. The result is the new record. */
export const BEGIN: RegisterFunction<Proposal> = {
  name: "transaction-begin",
  runsInDoubt: true,
  apply(content, proposal, occasion) {
    const earlier = recordIn(occasion.primitives.text, content);
    if (earlier !== undefined && (earlier.state !== "aborted" || earlier.request !== proposal.request)) return SHOWN;
    const nowMs = Math.floor(occasion.nowMs);
    // The stamp exceeds every known deletion of a bucket, also if this clock is behind (I1145).
    const begunAtMs = Math.max(nowMs, stampMs(occasion.stamp));
    const attempts = (earlier?.attempts ?? 0) + 1;
    const times = { attempts, firstAtMs: earlier?.firstAtMs ?? nowMs, begunAtMs };
    const step = stored({ ...proposal, ...UNDECIDED, begun: occasion.ballot, ...times }, occasion);
    return { ...step, result: step.next?.value?.bytes };
  },
  write: writeProposal,
  read: readProposal,
};

/**
 * The commit point: only the first decision on an attempt counts (I370). Any but a commit also finishes the record: no
 * intent of the attempt will be applied, so it needs no list of them.
 */
export const DECIDE: RegisterFunction<{ readonly attempt: Attempt; readonly decision: Decision }> = {
  name: "transaction-decide",
  runsInDoubt: true,
  apply(content, { attempt, decision }, occasion) {
    const record = recordIn(occasion.primitives.text, content);
    if (!isOfAttempt(record, attempt)) return SHOWN;
    if (record.state !== "pending") return SHOWN;
    return stored({ ...record, ...decision, keys: decision.state === "committed" ? record.keys : [] }, occasion);
  },
  write(writer, { attempt, decision }) {
    writeAttempt(writer, attempt);
    writeDecision(writer, decision);
  },
  read: (reader) => ({ attempt: readAttempt(reader), decision: readDecision(reader) }),
};

/** Notes that all intents of a committed attempt are resolved. Then the record only serves retries, until it expires. */
export const FINISH: RegisterFunction<Attempt> = {
  name: "transaction-finish",
  runsInDoubt: true,
  apply(content, attempt, occasion) {
    const record = recordIn(occasion.primitives.text, content);
    if (!isOfAttempt(record, attempt) || record.state === "pending" || record.keys.length === 0)
      return { kind: "done" };
    return stored({ ...record, keys: [], intents: [] }, occasion);
  },
  write: writeAttempt,
  read: readAttempt,
};

/** Takes back the refusal that has this answer, so that the transaction may begin again. A refused attempt has changed nothing. */
export const REOPEN: RegisterFunction<Uint8Array> = {
  name: "transaction-reopen",
  runsInDoubt: true,
  apply(content, answer, occasion) {
    const record = recordIn(occasion.primitives.text, content);
    const isMeant = record?.state === "refused" && equalBytes(record.answer, answer);
    return isMeant ? stored({ ...record, ...ABORTED }, occasion) : SHOWN;
  },
  write: (writer, answer) => writer.blob(answer),
  read: (reader) => reader.blob(),
};

function stored(record: TransactionRecord, { ballot, nowMs, primitives }: Occasion): RegisterStep & { kind: "done" } {
  const isFinished = record.keys.length === 0;
  const expiresAtMs = isFinished ? Math.ceil(nowMs) + limits.receiptLifeMs : undefined;
  const value = { bytes: encodeRecord(primitives.text, record), contentType: "", expiresAtMs, writer: undefined };
  return { kind: "done", next: { version: ballot, value, intent: isFinished ? undefined : UNFINISHED } };
}
