/** Reads or writes one item, in a table of either kind. */
import type { Content, Ran } from "@kvorum/core";
import { errorIn, WRITE_ITEM, writtenIn } from "../../../dynamodb/items/write-function.js";
import type { PlannedWrite, Written } from "../../../dynamodb/items/write.js";
import type { Table } from "../../../dynamodb/table.js";
import type { Item } from "../../../dynamodb/values/value.js";
import { NodeFailure } from "../../../node-failure.js";
import { readAvailable, writeAvailable } from "./available.js";
import { type Calling, held } from "./holding.js";
import { itemId } from "./ids.js";
import { answerForgotten, earlierAttemptsMs, operationName } from "./invocations.js";
import { inTurn } from "./turns.js";

/** The item as it is stored. In a consistent table the read is linearizable. `key` must have been checked. */
export async function fetchItem(context: Calling, table: Table, key: Item): Promise<Uint8Array | undefined> {
  const { node } = context;
  const id = itemId(context, table, key);
  context.hotKeys?.saw(id, false);
  if (table.isAvailable) return readAvailable(context, table, id);
  const { content } = await held<{ readonly content: Content }>(context, (reply) =>
    node.functions.read(node.request(id, context.options("read")), reply),
  );
  return content.value?.bytes;
}

/** A retry gets the answer of its first attempt. `step` counts the writes of a request that may name an item twice. */
export async function writeItem(context: Calling, write: PlannedWrite, step = 0): Promise<Written> {
  const { node, clock } = context;
  const { table, key, rules } = write;
  const id = itemId(context, table, key);
  context.hotKeys?.saw(id, true);
  const name = operationName(context, step);
  if (table.isAvailable)
    return inTurn(context, id, () => writeAvailable(context, id, write, name)).catch(rethrowRefusal);
  const operation = { function: WRITE_ITEM, argument: write, name };
  const earlierMs = earlierAttemptsMs(context);
  const startedAtMs = clock.monotonicMs();
  try {
    const { result } = await held<Ran>(context, (reply, mayHaveRun) => {
      const isRetry = mayHaveRun || earlierMs !== undefined;
      const ageMs = isRetry ? (earlierMs ?? 0) + clock.monotonicMs() - startedAtMs : undefined;
      node.functions.run(node.request(id, context.options("write")), operation, ageMs, reply);
    });
    if (result.length > 0) return writtenIn(result);
    if ((rules.returns ?? "NONE") === "NONE") return {};
    throw answerForgotten();
  } catch (error) {
    return rethrowRefusal(error);
  }
}

function rethrowRefusal(error: unknown): never {
  throw (error instanceof NodeFailure ? errorIn(error.problem) : undefined) ?? error;
}
