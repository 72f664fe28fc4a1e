/** Reads or writes one item, in a strongly or an eventually consistent table. */
import { versionsOf, type Content, type Ran, type VersionsRead } from "@kvorum/core";
import { SHOW_ITEM } from "../../model/items/computations.js";
import { hasOnlyValues, MERGE_ITEM, mergingOf, STORE_MERGE } from "../../model/items/merge-function.js";
import { hasIncrement } from "../../model/items/update-meaning.js";
import { errorIn, WRITE_ITEM, writtenIn } from "../../model/items/write-function.js";
import type { PlannedWrite, Written } from "../../model/items/write.js";
import type { Table } from "../../model/table.js";
import type { Item } from "../../model/values/value.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { computed } from "../../../base/pacing.js";
import { type Calling, held, heldFor } from "./holding.js";
import { itemId } from "./ids.js";
import { answerForgotten, earlierAttemptsMs, operationName } from "./invocations.js";

/**
 * Reads an item, and returns its stored JSON, or undefined if there is none. In a strongly consistent table the read is
 * linearizable. In an eventually consistent one, concurrent versions are merged, and a single replica is enough if no
 * quorum responds. `key` must have the table's key attributes, with valid values.
 */
export async function fetchItem(context: Calling, table: Table, key: Item): Promise<Uint8Array | undefined> {
  const { node } = context;
  const id = itemId(context, table, key);
  context.hotKeys?.saw(id, false);
  if (table.isAvailable) return fetchMerged(context, table, id);
  const { content } = await held<{ readonly content: Content }>(context, (reply) =>
    node.functions.read(node.request(id, context.options("read")), reply),
  );
  return content.value?.bytes;
}

async function fetchMerged(context: Calling, table: Table, id: Uint8Array): Promise<Uint8Array | undefined> {
  const { node, primitives } = context;
  const { state, isFromQuorum } = await heldFor<VersionsRead>(context, table, undefined, (reply) =>
    node.functions.readVersions(node.request(id, context.options("read")), reply),
  );
  const { bytes, isOpen } = await computed(primitives, SHOW_ITEM, { versions: versionsOf(state) });
  if (state.siblings.length > 1 && !isOpen && isFromQuorum && hasOnlyValues(table.bucket, state)) {
    const operation = { function: STORE_MERGE, argument: table.bucket };
    // The item's concurrent versions merge without a conflict, so their merge is written back in their place. That
    // happens in the background, and a failure is ignored, because the next read tries again.
    node.functions.run(node.request(id, context.options("write")), operation, undefined, () => {});
  }
  return bytes;
}

/**
 * Writes one item. In a strongly consistent table, a request that is recognized as the retry of an applied write gets
 * that write's result. If the result is no longer stored, a retry that asks for `ReturnValues` gets an error. `step`
 * goes into the write's idempotency key. It must differ between two writes of the same item in one request, or the
 * second would count as a retry of the first.
 */
export async function writeItem(context: Calling, write: PlannedWrite, step = 0): Promise<Written> {
  const { node, clock } = context;
  const { table, key, rules } = write;
  const id = itemId(context, table, key);
  context.hotKeys?.saw(id, true);
  const name = operationName(context, step);
  const earlierMs = earlierAttemptsMs(context);
  // In an eventually consistent table, any owner can run a write. But an increment's first attempt goes to the item's
  // first live owner if possible, so that requests with the same idempotency key meet there. That owner can then
  // recognize a duplicate. It can also tell apart separate calls that share an invocation ID because a test has fixed
  // it, which at different owners would be counted as one increment (I611).
  const prefersFirstOwner = table.isAvailable && earlierMs === undefined && hasIncrement(rules.update ?? []);
  const operation = table.isAvailable
    ? { function: MERGE_ITEM, argument: mergingOf(write), name, prefersFirstOwner }
    : { function: WRITE_ITEM, argument: write, name };
  const startedAtMs = clock.monotonicMs();
  try {
    const { result } = await heldFor<Ran>(context, table, undefined, (reply, mayHaveRun) => {
      const isRetry = mayHaveRun || earlierMs !== undefined;
      const ageMs = isRetry ? (earlierMs ?? 0) + clock.monotonicMs() - startedAtMs : undefined;
      node.functions.run<unknown>(node.request(id, context.options("write")), operation, ageMs, reply);
    });
    if (result.length > 0) return writtenIn(result);
    if ((rules.returns ?? "NONE") === "NONE") return {};
    throw answerForgotten();
  } catch (error) {
    throw (error instanceof NodeFailure ? errorIn(error.problem) : undefined) ?? error;
  }
}
