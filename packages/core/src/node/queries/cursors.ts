/**
 * The cursors of a query. Each names the indexes of its plan, so that a new index cannot disturb paging, and has a
 * checksum of the query and that plan. The bare cursor is `INDEXES.LEG.POSITION`. If the node sorts the results, `s`
 * stands for the leg, and the position is the sort key of the last result.
 */
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import type { Primitives } from "../../base/primitives.js";
import { bytesOfText } from "../../merging/record/contents.js";
import { canonicalJson, isJsonList, parseJson } from "../../merging/values/json.js";
import { bareCursor, boundCursor, unboundCursor, type ListName } from "../../ordering/list-cursor.js";
import type { ConfiguredIndex } from "../order/configured-indexes.js";
import { indexesIn, type Chosen } from "./index-choice.js";
import type { Prepared } from "./prepare.js";

/** Where a route is read on: in the leg with this number, at the boundary `cut`, or without one at the leg's start. */
export interface Place {
  readonly leg: number;
  readonly cut: Uint8Array | undefined;
}

export interface Start {
  readonly place: Place;
  /** The sort key after which sorted results continue. */
  readonly after: readonly string[] | undefined;
}

export const START: Start = { place: { leg: 0, cut: undefined }, after: undefined };

function digestOf(primitives: Primitives, value: unknown): string {
  return primitives.hash64(bytesOfText(JSON.stringify(value), primitives.text)).toString(36);
}

/** An index is named by what orders it, because its ID also changes with the bucket's merge rules. */
function tagOf(primitives: Primitives, { paths, words }: ConfiguredIndex): string {
  return digestOf(primitives, [paths ?? [], words]).slice(-6);
}

/** Those of `indexes` that the cursor's plan has read. */
export function indexesOfCursor(
  primitives: Primitives,
  cursor: string,
  indexes: readonly ConfiguredIndex[],
): ConfiguredIndex[] {
  const tags = unboundCursor(cursor).split(".", 1)[0]?.split("-");
  return indexes.filter((index) => tags?.includes(tagOf(primitives, index)));
}

export class Cursors {
  readonly #list: ListName;
  readonly #tags: string;

  constructor(
    private readonly primitives: Primitives,
    { scope, selectionJson: { where = null, search }, order }: Prepared,
    plan: Chosen,
  ) {
    const ways = plan?.accesses.map(({ index, equal, direction }) => [
      tagOf(primitives, index),
      equal.length,
      direction,
    ]);
    this.#list = ["query", digestOf(primitives, [scope, canonicalJson(where), search, order, ways])];
    this.#tags = indexesIn(plan)
      .map((index) => tagOf(primitives, index))
      .join("-");
  }

  at({ leg, cut }: Place): string {
    return boundCursor(this.#list, `${this.#tags}.${leg}${cut === undefined ? "" : `.${encodeBase64url(cut)}`}`);
  }

  behind(sortKey: readonly string[]): string {
    const position = encodeBase64url(bytesOfText(JSON.stringify(sortKey), this.primitives.text));
    return boundCursor(this.#list, `${this.#tags}.s.${position}`);
  }

  /** Undefined if the cursor is damaged, or belongs to another query. */
  startOf(cursor: string | undefined): Start | undefined {
    if (cursor === undefined) return START;
    const [, leg = "", position] = bareCursor(this.#list, cursor)?.split(".") ?? [];
    const cut = position === undefined ? undefined : decodeBase64url(position);
    if (leg !== "s") return /^\d+$/.test(leg) ? { place: { leg: Number(leg), cut }, after: undefined } : undefined;
    const parsed = cut && parseJson(this.primitives.text.decode(cut, 0, cut.length));
    const after = parsed?.ok === true && isJsonList(parsed.value) ? parsed.value : undefined;
    return after?.every((part) => typeof part === "string") === true ? { ...START, after } : undefined;
  }
}
