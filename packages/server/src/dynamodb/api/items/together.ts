/** Writes or reads several items as one transaction. */
import { canonicalJson, type Json, type Outcome, JSON_PIECE_BYTES, OVERTAKEN } from "@kvorum/core";
import { parsingBody } from "../../model/body.js";
import { DynamoError, invalid, SchemaMismatch } from "../../model/errors.js";
import { operandsOf } from "../../model/expressions/tree.js";
import { broughtBytes } from "../../model/expressions/update.js";
import { readUnits, unitsOf, type Usage } from "../../model/items/capacity.js";
import { storedSize } from "../../model/items/outline.js";
import { decodeItem, textOf } from "../../model/items/stored.js";
import { errorIn, WRITE_ITEM, writtenIn, itemShownIn } from "../../model/items/write-function.js";
import { needsConsistency, type PlannedWrite, conditionFailed } from "../../model/items/write.js";
import { ITEM_BYTES_MAX, TRANSACTION_BYTES_MAX } from "../../model/limits.js";
import type { Table } from "../../model/table.js";
import { valueSize } from "../../model/values/size.js";
import type { Item } from "../../model/values/value.js";
import { RawJson } from "../../../values/json-pieces.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { withPauses } from "../../../base/pacing.js";
import type { Context } from "../operation.js";
import { mapInSteps } from "../steps.js";
import { printed } from "./answers.js";
import { held } from "./holding.js";
import { areDistinct, itemId } from "./ids.js";
import { earlierAttemptsMs, operationName } from "./invocations.js";
import { noRoom, sourceOf } from "./several.js";

export interface Reason {
  readonly Code: string;
  readonly Message?: string | undefined;
  readonly Item?: unknown;
}

export interface Committed {
  /** The consumed capacity of each write of the transaction; undefined for one that was not asked to report it. */
  readonly usages: readonly (Usage | undefined)[];
  /**
   * Whether an earlier call with the same `ClientRequestToken` had committed the transaction. The consumed capacity is
   * then reported as read units.
   */
  readonly isReplayed: boolean;
}

/**
 * The outcome of a DynamoDB transaction, which is stored as JSON in the transaction's record, so that a retry gets the
 * same response.
 */
interface Kept {
  /**
   * The idempotency key of the SDK call that ran the transaction, in hex. It tells a retry of that call from a new call
   * with the same `ClientRequestToken`.
   */
  readonly invocation: string;
  /**
   * A random ID of the very request that ran the transaction. It is set only if a test has fixed the SDK's invocation
   * ID, and the request was marked as a first attempt. It then tells separate calls apart, although their `invocation`
   * is equal.
   */
  readonly first?: string | undefined;
  readonly reasons?: readonly Reason[];
  readonly usages?: readonly (Usage | null)[];
}

/**
 * Matches the start of a transaction's stored outcome ({@link Kept}) if the transaction was cancelled, and captures the
 * ID of the SDK call that ran it. This avoids parsing the cancellation reasons, which may hold megabytes of items.
 */
const CANCELLED_BY = /^\{"invocation":"(\w+)","reasons"/;
const INNOCENT: Reason = { Code: "None" };
const CONFLICT: Reason = { Code: "TransactionConflict", Message: "Transaction is ongoing for the item" };
/**
 * The limit for the stored JSON of the items that one transaction reads, which bounds the memory that the read takes.
 * Amazon's limit is checked afterwards. This one is far above it, because an item's JSON is larger than the size that
 * Amazon counts, and transactions that Amazon accepts should pass.
 */
const STORED_BYTES_MAX = 8 * TRANSACTION_BYTES_MAX;
/**
 * A cancelled transaction can return, in its `CancellationReasons`, the items whose conditions have failed. This is the
 * limit for the JSON of all those items. It is needed because the transaction's record stores them together, as one
 * value. A step whose item would exceed the limit gets a reason that says so, instead of the item.
 */
const SHOWN_BYTES_MAX = 2 * TRANSACTION_BYTES_MAX;

const TOO_LARGE = "Transaction payload size cannot exceed 4MB.";
const ANSWER_TOO_LARGE = "Payload in response is too large.";

export function cancelled(reasons: readonly Reason[]): DynamoError {
  const codes = reasons.map(({ Code }) => Code).join(", ");
  const message = `Transaction cancelled, please refer cancellation reasons for specific reasons [${codes}]`;
  return new DynamoError("TransactionCanceledException", message, { CancellationReasons: reasons });
}

/**
 * Runs `plan`, which validates a step and prepares its read or write, for each step of a transaction. A step that does
 * not fit its table's schema cancels the transaction; other errors are thrown as they are.
 *
 * @param blamed Which of the unfit steps get a cancellation reason. Amazon names all of them for PartiQL statements,
 * but only the first for other actions.
 */
export async function planEach<Step, Planned>(
  context: Context,
  steps: readonly Step[],
  blamed: "first" | "all",
  plan: (step: Step) => Planned,
): Promise<Planned[]> {
  const planned: Planned[] = [];
  const reasons = await mapInSteps(context, steps, (step, at) => {
    try {
      planned.push(plan(step));
      return INNOCENT;
    } catch (error) {
      if (!(error instanceof SchemaMismatch)) throw error;
      return blamed === "all" || planned.length === at ? reasonOf(error) : INNOCENT;
    }
  });
  if (planned.length < steps.length) throw cancelled(reasons);
  return planned;
}

function reasonOf({ type, message, members }: DynamoError): Reason {
  return {
    Code: type === "ValidationException" ? "ValidationError" : "ConditionalCheckFailed",
    Message: message,
    ...members,
  };
}

/** Applies all writes or none. `clientToken` is the request's `ClientRequestToken`. */
export async function writeTogether(
  context: Context,
  writes: readonly PlannedWrite[],
  clientToken: string | undefined,
  name = operationName(context, 0),
): Promise<Committed> {
  // An SDK generates both the `ClientRequestToken` and its own invocation ID as random UUIDs, so they are equal only if
  // a test has fixed its generator. All calls then have the same token, so it is ignored.
  const token = clientToken === context.invocationId ? undefined : clientToken;
  const { node, primitives, accessKeyId } = context;
  const ids = idsOf(context, writes);
  const items = writes.map(({ given }) => given);
  const bytes = await oversizeOf(context, items, await mapInSteps(context, writes, expressionBytes));
  if (bytes !== undefined) throw invalid(`${TOO_LARGE} Payload Size: ${bytes}`);
  const invocation = name.id.toString(16);
  const first = name.spareId?.toString(16);
  const meanings = await mapInSteps(context, writes, (write) => Buffer.from(canonicalJson(meaningOf(write) as Json)));
  const transaction = {
    token:
      token === undefined ? (context.invocationId === undefined ? undefined : invocation) : `${accessKeyId} ${token}`,
    request: primitives.hash64(printed(meanings.map((json) => new RawJson(json)))),
    function: WRITE_ITEM,
    steps: writes.map((argument, at) => ({ id: ids[at] as Uint8Array, argument })),
    answerOf: (outcomes: Outcomes) => printed({ ...keptOf(invocation, outcomes), first }),
    // A `ClientRequestToken` prevents a second run only of a transaction that took effect. If the outcome stored under
    // it says that an earlier, separate call was cancelled, this call runs the transaction again.
    isOutdated(answer: Uint8Array): boolean {
      const [, by = invocation] = CANCELLED_BY.exec(textOf(answer.subarray(0, 64))) ?? [];
      return by !== invocation;
    },
  };
  const answer = await held<Uint8Array>(context, (reply) =>
    node.functions.transact(transaction, context.options("write"), reply),
  ).catch((error: unknown) => rethrow(error, writes.length, earlierAttemptsMs(context) !== undefined));
  const { reasons, usages = [], ...kept } = await keptIn(answer);
  // This handles tests that give all SDK calls the same invocation ID. The request is marked as a first attempt, but
  // another request with its ID has already run the transaction. If that was a first attempt too, they are separate
  // calls, so this one runs again under a random ID (I611). If that was a retry, this request is either its delayed
  // first attempt or a new call. It then fails if the transaction has committed and there is no `ClientRequestToken`,
  // because a success would hide that a new call has written nothing.
  if (name.spareId !== undefined && kept.invocation === invocation && kept.first !== first) {
    if (kept.first !== undefined)
      return writeTogether(context, writes, token, node.functions.nameOfCall(name.spareId, false));
    if (token === undefined && reasons === undefined) throw new NodeFailure(OVERTAKEN.failure);
  }
  if (reasons !== undefined) throw cancelled(reasons);
  const isReplayed = kept.invocation !== invocation;
  // A transaction's writes cost twice the usual units. A replay (a new call with the `ClientRequestToken` of a
  // committed transaction) is charged as a read instead, and the item's size for that is taken from the step's write
  // units, each of which is 1 KB.
  const charged = ({ table, indexes }: Usage): Usage =>
    isReplayed ? unitsOf(2 * readUnits(table * 1024, true)) : { table: 2 * table, indexes };
  return { usages: usages.map((usage) => (usage === null ? undefined : charged(usage))), isReplayed };
}

type Outcomes = readonly (Outcome<Uint8Array> | undefined)[];

function keptOf(invocation: string, outcomes: Outcomes): Kept {
  const results = outcomes.flatMap((outcome) => (outcome?.ok === true ? [outcome.value] : []));
  if (results.length === outcomes.length)
    return { invocation, usages: results.map((result) => writtenIn(result).usage ?? null) };
  let shownBytes = 0;
  const reasons = outcomes.map((outcome) => {
    if (outcome === undefined) return shownBytes > SHOWN_BYTES_MAX ? reasonOf(invalid(ANSWER_TOO_LARGE)) : CONFLICT;
    if (outcome.ok) return INNOCENT;
    const json = itemShownIn(outcome.failure);
    if (json === undefined) return reasonOf(errorIn(outcome.failure) as DynamoError);
    shownBytes += Buffer.byteLength(outcome.failure.detail);
    // If the items of failed conditions together exceed the size limit, this step's cancellation reason becomes an
    // error that says so. If the reason just left the item out, the client would conclude that it does not exist.
    if (shownBytes > SHOWN_BYTES_MAX) return reasonOf(invalid(ANSWER_TOO_LARGE));
    return { ...reasonOf(conditionFailed(undefined)), Item: new RawJson(Buffer.from(json)) };
  });
  return { invocation, reasons };
}

const keptIn = async (answer: Uint8Array): Promise<Kept> =>
  (answer.length > JSON_PIECE_BYTES ? await withPauses(parsingBody(answer)) : JSON.parse(textOf(answer))) as Kept;

/**
 * The parts of a transaction's write that are hashed, to detect a `ClientRequestToken` that is reused for a different
 * transaction. Of the table only the name counts, because its definition may change between the requests. The caller
 * prints these parts with sorted fields, so that the order of a map's fields does not count either.
 */
function meaningOf({ table, given, rules: { action, condition, update, isMetered } }: PlannedWrite): unknown {
  return [table.name, action, decodeItem(given), condition ?? null, update ?? null, isMetered === true];
}

/**
 * Reads the items atomically, and returns the stored JSON of each, or undefined for a missing one. Each key must have
 * its table's key attributes, with valid values.
 */
export async function fetchTogether(
  context: Context,
  reads: readonly { readonly table: Table; readonly key: Item }[],
): Promise<readonly (Uint8Array | undefined)[]> {
  const ids = idsOf(context, reads);
  const reading = context.reading({
    source: `${ids.length} of ${sourceOf(reads.map(({ table }) => table))}`,
    count: 1,
    eachBytesMax: Math.min(ids.length * ITEM_BYTES_MAX, STORED_BYTES_MAX),
    answerBytesMax: Infinity,
    deadlineAtMs: context.deadlineAtMs,
  });
  const fetch = (): Promise<readonly (Uint8Array | undefined)[]> =>
    held(context, (reply) =>
      context.node.functions.readTogether(ids, STORED_BYTES_MAX, context.options("read"), reply),
    );
  const items = await reading
    .once(fetch, (all) => all.reduce((sum, item) => sum + (item?.length ?? 0), 0))
    .catch((error: unknown) => {
      if (error instanceof NodeFailure && error.problem.code === "too-large") throw invalid(ANSWER_TOO_LARGE);
      return rethrow(error, reads.length, false);
    });
  if (items === undefined) throw noRoom();
  if (
    (await oversizeOf(
      context,
      items.filter((item) => item !== undefined),
    )) !== undefined
  )
    throw invalid(ANSWER_TOO_LARGE);
  return items;
}

function idsOf(context: Context, items: readonly { readonly table: Table; readonly key: Item }[]): Uint8Array[] {
  const available = items.find(({ table }) => table.isAvailable);
  if (available !== undefined) throw needsConsistency(available.table, "A transaction");
  const ids = items.map(({ table, key }) => itemId(context, table, key));
  if (!areDistinct(ids)) throw invalid("Transaction request cannot include multiple operations on one item");
  return ids;
}

/**
 * The size in bytes of the literal values in a write's condition and update, plus that of the top-level attribute name
 * in each of the update's actions except REMOVE. It counts toward the transaction's size limit, in addition to the
 * write's item or key.
 */
function expressionBytes({ rules: { condition, update = [] } }: PlannedWrite): number {
  const operands = condition === undefined ? [] : operandsOf(condition);
  return operands.reduce((sum, each) => sum + ("value" in each ? valueSize(each.value) : 0), broughtBytes(update));
}

/**
 * Adds up the sizes of the stored `items` by Amazon's rules, and the further byte counts in `more`. Returns the total
 * if it exceeds the limit for a transaction, and otherwise undefined. An item's size is never above the length of its
 * JSON, so the items are measured only if those lengths exceed the limit.
 */
async function oversizeOf(
  context: Context,
  items: readonly Uint8Array[],
  more: readonly number[] = [],
): Promise<number | undefined> {
  const total = (sizes: readonly number[]): number => [...sizes, ...more].reduce((sum, size) => sum + size, 0);
  if (total(items.map(({ length }) => length)) <= TRANSACTION_BYTES_MAX) return undefined;
  const bytes = total(await mapInSteps(context, items, storedSize));
  return bytes > TRANSACTION_BYTES_MAX ? bytes : undefined;
}

function rethrow(error: unknown, steps: number, isRetry: boolean): never {
  const { code, effect } = error instanceof NodeFailure ? error.problem : { code: undefined, effect: undefined };
  if (code === "too-large") throw invalid(TOO_LARGE);
  if (code === "idempotency-mismatch") {
    const message =
      "Specified idempotent token was used with different request parameters within the idempotency window";
    throw new DynamoError("IdempotentParameterMismatchException", message);
  }
  if (code !== "transaction-conflict") throw error;
  // SDKs retry after `TransactionInProgressException`, and never after a cancellation. So a transaction is reported as
  // cancelled only if no attempt of it can still commit.
  throw isRetry || effect === "unknown"
    ? new DynamoError("TransactionInProgressException", "The transaction with the given request token is in progress")
    : cancelled(Array.from({ length: steps }, () => CONFLICT));
}
