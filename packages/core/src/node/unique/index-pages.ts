/** Reads pages of a unique index for a request that the node has already admitted. */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { waitFor, type Task } from "../../base/task.js";
import { peerIdOf, type IndexQuery, type ItemPage } from "../api/ranges.js";
import type { Indexes } from "../indexes/indexes.js";
import type { ConfiguredIndexes } from "../order/configured-indexes.js";
import type { Typed } from "../order/unique-indexes.js";
import type { Item } from "../ranges/item.js";
import { beginPage, type PageIntakeParts } from "../ranges/page-intake.js";
import { limits } from "../../base/limits.js";

export interface IndexPagesParts extends PageIntakeParts {
  readonly indexes: Pick<Indexes, "plan" | "fill">;
  readonly configuredIndexes: Pick<ConfiguredIndexes, "named" | "uniqueOf">;
}

export interface TypedPage {
  readonly items: readonly { readonly id: Uint8Array; readonly value: Typed | undefined }[];
  readonly cursor: string | null;
}

export const UNHEARD_OF = fail(
  "overloaded",
  "the members do not agree on the bucket's unique indexes yet; try again shortly",
  "none",
  {
    retryAfterMs: limits.writeRetryMs,
  },
);

/** `asked.index` is the name of the index. Each item of the page has been read linearizably. */
export function* indexPage(parts: IndexPagesParts, asked: IndexQuery, deadlineAtMs: number): Task<Outcome<TypedPage>> {
  const { environment, indexes, configuredIndexes } = parts;
  const index = configuredIndexes
    .named(asked.bucket)
    .find(({ name, unique }) => name === asked.index && unique === true);
  if (index === undefined) return UNHEARD_OF;
  const { definition, local } = index;
  const query = { ...asked, index: peerIdOf(definition), key: local === true ? asked.equal[0] : undefined };
  const timeoutMs = Math.max(0, deadlineAtMs - environment.clock.monotonicMs());
  const page = yield* waitFor<Outcome<ItemPage>>(`the index ${index.name}`, (done) =>
    beginPage(parts, query, { timeoutMs, hangup: undefined }, done, {
      plan: (kind) => ok(indexes.plan(query, kind)),
      run: (read) => indexes.fill(read, query, definition),
    }),
  );
  if (!page.ok) return page;
  const items = (page.value.items as Item[]).map(
    ({
      id,
      state: {
        siblings: [only],
      },
    }) => ({
      id,
      value: only?.value && { bytes: only.value, contentType: only.contentType },
    }),
  );
  return ok({ items, cursor: page.value.cursor });
}
