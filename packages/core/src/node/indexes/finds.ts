/**
 * Serves `find`, the query of an index in a bucket's settings. It validates the query against the index, and turns its
 * JSON values into a span of index positions (I1000).
 */
import { abridged, fail, ok, type Outcome } from "../../base/failure.js";
import type { KeyKind } from "../../base/key-id.js";
import { keyProblem } from "../../base/names.js";
import { boundsOfFilter, indexFilterProblem, partOfValue } from "../../ordering/index-values.js";
import { bareCursor, boundCursor, type ListName } from "../../ordering/list-cursor.js";
import { cursorBehind, restAt } from "../../ordering/span.js";
import type { Reply } from "../api/api.js";
import type { FindQuery, FoundPage } from "../api/bucket-indexes.js";
import { indexMismatch, indexNameProblem } from "../api/index-settings.js";
import { peerIdOf, type IndexDefinition, type IndexQuery, type ItemPage } from "../api/ranges.js";
import type { RequestOptions } from "../api/request.js";
import type { ConfiguredIndex, ConfiguredIndexes } from "../order/configured-indexes.js";
import { takePage, type PageIntakeParts, type PagePlan } from "../ranges/page-intake.js";
import type { PageRead } from "../ranges/page-read.js";
import { unconfirmed } from "../plans/unconfirmed-refusals.js";
import { exactBoundsOf, meetsExactly, type ExactBound } from "./exact-numbers.js";
import type { Indexes } from "./indexes.js";

export interface FindsParts extends PageIntakeParts {
  readonly configuredIndexes: Pick<ConfiguredIndexes, "named">;
}

interface Search extends PagePlan {
  readonly index: ConfiguredIndex;
  readonly query: IndexQuery;
  readonly list: ListName;
  readonly exact: readonly ExactBound[];
}

const FOREIGN_CURSOR =
  "the cursor is not one that this search gave: it is damaged, or belongs to another bucket, index, key, equal, prefix or direction; start again without it";

export class Finds {
  constructor(
    readonly parts: FindsParts,
    readonly indexes: Pick<Indexes, "plan" | "fill">,
  ) {}

  find(asked: FindQuery, options: RequestOptions, reply: Reply<FoundPage>): void {
    const { bucket, key, limit, bytesMax, r } = asked;
    const problem =
      indexNameProblem(asked.index) ??
      indexFilterProblem(asked) ??
      (key === undefined ? undefined : keyProblem(key, true));
    if (problem !== undefined) return reply(fail("bad-parameter", problem));
    let search: Search;
    const answer: Reply<ItemPage> = (outcome) => reply(outcome.ok ? ok(foundPage(outcome.value, search)) : outcome);
    takePage(this.parts, { bucket, limit, bytesMax, r }, options, answer, {
      plan: (kind) => {
        const planned = this.#plan(asked, kind);
        // The query may seem invalid only because this member has missed a change to the bucket's indexes. So mark the
        // failure as `unconfirmed`, which makes this member catch up with a majority of the members before it refuses
        // the query (I520).
        if (!planned.ok) return unconfirmed(planned);
        return ok((search = planned.value));
      },
      run: (read) => this.indexes.fill(read, search.query, this.#checkOf(read, search, asked)),
    });
  }

  /**
   * Returns the index definition with which each document that the query has read is checked for being a match. Usually
   * that is the index's own. But an index stores numbers as doubles, so a query for a number with more digits needs an
   * exact comparison too. The returned definition then gives no index keys for a document that fails that comparison,
   * which leaves the document out.
   */
  #checkOf(read: PageRead, { index: { definition }, exact }: Search, { digits }: FindQuery): IndexDefinition {
    if (exact.length === 0) return definition;
    const onRounded = ({ text }: { readonly text: string }): void => {
      const detail = `a document has ${abridged(text, 40)}, which a JavaScript number cannot tell from a number of this search; search with a bigint`;
      if (digits === undefined) read.answer(fail("bad-parameter", detail));
    };
    const { text } = this.parts.environment.primitives;
    return {
      ...definition,
      keysOf: (value, key) => (meetsExactly(exact, value, text, onRounded) ? definition.keysOf(value, key) : []),
    };
  }

  #plan(asked: FindQuery, kind: KeyKind): Outcome<Search> {
    const { bucket, key, limit, cursor, reverse = false } = asked;
    const named = namedIndex(asked, this.parts.configuredIndexes.named(bucket));
    if (!named.ok) return named;
    const index = named.value;
    if (index.words !== undefined) return fail("bad-parameter", `the index ${index.name} has words: pass a search`);
    // A query of a local index is limited to the items of one key, `key`. Such an index sorts its entries by that key
    // first, so put it in front of the values that must be equal. Passing it as `IndexQuery.key` is not enough: that
    // only selects the owners to ask, and they store the items of other keys too.
    const equal = [...(key === undefined ? [] : [key]), ...(asked.equal ?? []).map(partOfValue)];
    const bounds = boundsOfFilter(asked);
    const exact = exactBoundsOf(asked, index.shape);
    // The index stores numbers as doubles, and a number just below the query's exclusive upper bound `end` may round to
    // the same double as `end`. So extend the range to include that double. The exact comparison of each match then
    // drops the numbers that are not below `end`.
    if (exact.some((bound) => bound.kind === "end")) bounds.end += "+";
    const query = { bucket, index: peerIdOf(index.definition), key, equal, ...bounds, reverse, limit };
    // A cursor is valid only for the query that returned it, which `list` identifies. Name the index there by its paths
    // rather than by its ID. The ID also depends on the bucket's merge rules, since they determine the merged values
    // that are indexed, and a cursor should stay valid when those rules change.
    const list = ["find", bucket, index.paths ?? [], equal, asked.prefix ?? null, reverse] as const;
    const plan = this.indexes.plan(query, kind);
    const span = cursor === undefined ? plan.span : restAt(plan.span, plan.head, bareCursor(list, cursor) ?? "");
    return span === undefined
      ? fail("bad-parameter", FOREIGN_CURSOR)
      : ok({ ...plan, span, index, query, list, exact });
  }
}

type Naming = Omit<FindQuery, "limit">;

/** Finds the index that a query names among `all` of its bucket, and checks that the query fits it. */
export function namedIndex(asked: Naming, all: readonly ConfiguredIndex[]): Outcome<ConfiguredIndex> {
  const index = all.find(({ name }) => name === asked.index);
  if (index === undefined) {
    const known = all.length === 0 ? "it has none" : `it has ${all.map(({ name }) => name).join(", ")}`;
    return fail("not-found", `the bucket ${asked.bucket} has no index ${asked.index}; ${known}`);
  }
  const other = indexMismatch(index.name, asked.declared, { [index.name]: index });
  if (other !== undefined) return fail("bad-parameter", other);
  const problem = mismatchOf(asked, index);
  return problem === undefined ? ok(index) : fail("bad-parameter", `the index ${index.name} ${problem}`);
}

/**
 * Says why the query does not fit the index, or returns undefined if it does. The caller puts "the index NAME" before
 * the text.
 */
function mismatchOf({ key, equal = [], prefix, start, end }: Naming, index: ConfiguredIndex): string | undefined {
  const {
    paths = [],
    words,
    local = false,
    shape: { listed },
  } = index;
  if (local && key === undefined) return "is local, so a search needs the key whose items it lists";
  if (!local && key !== undefined) return "is not local, so it is searched in the whole bucket, without a key";
  if (equal.length > paths.length)
    return `has only the paths ${paths.join(", ")}, and equal has ${equal.length} values`;
  if (equal.length === paths.length && [prefix, start, end].some((bound) => bound !== undefined))
    return `has no path left for prefix, start or end, because equal has a value for each of ${paths.join(", ")}`;
  if (words !== undefined)
    return equal.length === paths.length
      ? undefined
      : `has words, so equal needs a value for each of ${paths.join(", ")}`;
  if (listed < equal.length) return undefined;
  return `has an entry for each element at ${paths[listed]}, so equal needs a value for each of ${paths.slice(0, listed + 1).join(", ")}`;
}

function foundPage({ items, cursor }: ItemPage, { list, span, head }: Search): FoundPage {
  const behind = (position: Uint8Array): string =>
    boundCursor(list, cursorBehind(position.subarray(head.length), span.reverse));
  return {
    items: items.map((item) => Object.assign(item, { cursor: behind(item.position as Uint8Array) })),
    cursor: cursor === null ? null : boundCursor(list, cursor),
  };
}
