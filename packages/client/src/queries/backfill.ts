/** Stores in each item what its schema adds at every read: the result of `migrate`, and the defaults. */
import { ValidationError } from "../base/errors.js";
import { itemKeyOf, type ItemKey } from "../base/key.js";
import { pagesOf } from "../calls/lists.js";
import type { Held, Target } from "../calls/updating/target.js";
import { Update } from "../calls/updating/update.js";
import { refusing } from "../calls/values.js";
import { schemaOf } from "../values/codecs/merge-aids.js";
import type { BackfillOptions, BulkResult } from "./options.js";
import { Progress } from "./progress.js";
import type { Scope } from "./source.js";

const PAGE_ITEMS = 500;
const NEEDLESS = new Error("the item needs no write");

export function backfill(scope: Scope, options: BackfillOptions): Promise<BulkResult> {
  const { source } = scope;
  const schema = schemaOf(source.place.codec);
  if (schema === undefined)
    throw new ValidationError(
      "bad-parameter",
      "backfill() stores the defaults and migrations of a schema: open the bucket with { schema }",
    );
  const progress = new Progress(scope, options);
  const completed = async ({ bytes }: Held): Promise<Uint8Array | undefined> => {
    const complete = await refusing(() => schema.backfilled(bytes));
    return complete === bytes ? undefined : complete;
  };
  const steps = async (): Promise<void> => {
    const pages = pagesOf(scope.name, { ...options, pageSize: PAGE_ITEMS }, async (page, each) => {
      const { items, cursor } = await scope.ask("find", {}, page, each);
      return [items, cursor];
    });
    for await (const items of pages) {
      await progress.forEach(items, async (item) => {
        const held = await source.heldIn(item.read, source.place.deadline(options));
        if (held === undefined || (await completed(held)) === undefined) return;
        progress.add({ matched: 1, changed: Number(await rewrite(scope, item, completed)) });
      });
      progress.add({ examined: items.length });
      progress.report();
    }
  };
  return progress.resultOf(steps());
}

/**
 * Replaces an item's stored value with what `change` makes of it, as an update that keeps the expiry and creates no
 * item. The result is false if `change` has returned undefined.
 */
export async function rewrite(
  { source, options }: Scope,
  item: ItemKey,
  change: (held: Held) => Promise<Uint8Array | undefined>,
): Promise<boolean> {
  const { name, transport, codec } = source.place;
  const target: Target<unknown> = {
    name,
    transport,
    codec,
    options: {},
    isOfClient: true,
    decoded: (held) => held,
    encoded: (bytes) => bytes as Uint8Array,
  };
  const changed = async (held: unknown): Promise<Uint8Array> =>
    (await change(held as Held)) ?? Promise.reject(NEEDLESS);
  try {
    await source.lines.update(
      new Update(
        target,
        source.requests(),
        itemKeyOf(item),
        changed,
        { ifExists: true },
        source.place.deadline(options),
      ),
    );
    return true;
  } catch (error) {
    if (error === NEEDLESS) return false;
    throw error;
  }
}
