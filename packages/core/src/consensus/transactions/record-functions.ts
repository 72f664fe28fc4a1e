/**
 * The operations on a transaction's record, the register that holds its outcome. Each runs in that register's queue, so
 * it is an atomic compare-and-set, and each is harmless to repeat at any later time. An operation that changes nothing
 * returns the record instead.
 *
 * A record expires only to free its space. So if a clock may be wrong, and it is unclear whether the record has
 * expired, these operations treat it as present.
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
/**
 * The register that holds a transaction's outcome has this byte in its `intent` field until the transaction is
 * finished. A register with an intent does not expire. Nodes also look for leftover intents in the background, so they
 * find the transaction if its coordinator dies.
 */
const UNFINISHED = Uint8Array.of(0);

/**
 * Reads the register that holds a transaction's outcome, or a key for a subscription. A plain read fails if a clock may
 * be wrong and it is therefore unclear whether the register has expired. This function then treats it as present.
 */
export const SHOW: RegisterFunction<undefined> = {
  ...READ,
  name: "transaction-show",
  runsInDoubt: true,
  apply: () => SHOWN,
};

/**
 * Begins an attempt of a transaction, by setting its record to `pending`, and returns the new record as its result.
 * That happens only if there is no record yet, or if the last attempt of the same request was aborted. Otherwise the
 * existing record is returned.
 */
export const BEGIN: RegisterFunction<Proposal> = {
  name: "transaction-begin",
  runsInDoubt: true,
  apply(content, proposal, occasion) {
    const earlier = recordIn(occasion.primitives.text, content);
    if (earlier !== undefined && (earlier.state !== "aborted" || earlier.request !== proposal.request)) return SHOWN;
    const nowMs = Math.floor(occasion.nowMs);
    // `begunAtMs` is later compared with the times at which buckets were deleted, to tell whether one was deleted
    // during the attempt. It must not be earlier than a deletion that this node already knows of. The hybrid timestamp
    // guarantees that, even if this node's wall clock is behind (I1145).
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
 * The commit point of a transaction: it sets the outcome of a pending attempt. If the attempt has an outcome already,
 * nothing changes (I370). If the new outcome is not a commit, none of the attempt's intents will be applied. The record
 * then drops its list of keys at once, and gets an expiry, since no more work depends on it.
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

/**
 * Lets a transaction that was rejected, as by a failed condition, run again under the same idempotency key. Normally a
 * rejection is final, and a retry only gets the response that the record has stored. But in DynamoDB's API, a new call
 * with the token of a cancelled transaction must try it again.
 *
 * So this turns the rejected transaction into an aborted one, which may begin a new attempt. It does so only if the
 * stored response equals the argument, which is the rejection that the caller has seen. That is safe, because a
 * rejected attempt has changed nothing.
 */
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
