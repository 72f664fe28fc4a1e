/** Turns the plan of a query into its *route*: the spans of positions that it reads, in their order. */
import { hashOfId, idOf, idPrefixOf } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { bytesOfText } from "../../merging/record/contents.js";
import { partsBytes } from "../../ordering/index-positions.js";
import { positionOf, spanOfPart } from "../../ordering/item-positions.js";
import { concat, spanOf, spanUnder, type Span } from "../../ordering/span.js";
import { pointOf, type Constraint } from "../../queries/constraints.js";
import type { Filter } from "../../queries/filter.js";
import { columnsOf, isFixed, type Access } from "../../queries/plan.js";
import type { ConfiguredIndex } from "../order/configured-indexes.js";
import { boundsOf } from "../ranges/page-intake.js";
import type { Chosen } from "./index-choice.js";
import type { Prepared } from "./prepare.js";

/** A part of a route that reads one index, or without `index` the items themselves. */
export interface Leg {
  readonly index: ConfiguredIndex | undefined;
  /** Each span is read under each of these prefixes, and the entries are merged by their bytes after the prefix. */
  readonly heads: readonly Uint8Array[];
  /** In the order in which they are read, which is that of their bytes. */
  readonly spans: readonly Span[];
  /** As in `Finding`. */
  readonly alternatives?: readonly Filter[] | undefined;
  /** The elements or words that the leg reads, if a document may have several of them. */
  readonly listed?: Constraint | undefined;
}

export interface Route {
  /** The bytes with which the ids of all items in the query's scope begin. */
  readonly prefix: Uint8Array;
  /**
   * The first leg has no results. It shows the client the documents that lack the value by which the index is sorted,
   * if their model may compute it. They could belong on the first page, although the index has them at its other end.
   */
  readonly legs: readonly Leg[];
  readonly isOrdered: boolean;
}

const NOTHING = new Uint8Array();
const NO_LEG: Leg = { index: undefined, heads: [], spans: [] };

export function routeOf(primitives: Primitives, prepared: Prepared, plan: Chosen): Route {
  if (plan === undefined) return scanOf(primitives, prepared);
  const { text } = primitives;
  const { bucket, kind, key, keyPrefix } = prepared.scope;
  const head = partsBytes(text, key === undefined ? [] : [key]);
  const legs = plan.accesses.map((access, at) => ({
    ...legOf(access, head),
    alternatives: plan.alternatives?.slice(0, at + 1),
  }));
  const { index, equal, direction } = plan.accesses[0] as Access<ConfiguredIndex>;
  const isUnsure =
    direction !== undefined && prepared.selection.model.unsure.has(columnsOf(index.shape)[equal.length] ?? "");
  const check = isUnsure ? { ...(legs[0] as Leg), spans: [pointOf(null, text)] } : NO_LEG;
  return {
    prefix: idPrefixOf(primitives, bucket, keyPrefix, kind),
    legs: [check, ...legs],
    isOrdered: direction !== undefined,
  };
}

function legOf({ index, equal, next, direction }: Access<ConfiguredIndex>, head: Uint8Array): Leg {
  const combinations = equal.reduce<Uint8Array[]>(
    (all, points) => all.flatMap((before) => points.map(({ from }) => concat(before, from))),
    [NOTHING],
  );
  const ranges: readonly Span[] = next ?? [spanUnder(NOTHING)];
  const elements = index.shape.listed < 0 ? undefined : [...equal, next][index.shape.listed];
  const listed = isFixed(elements) ? undefined : elements;
  if (direction === undefined) {
    const spans = combinations.flatMap((before) => ranges.map((range) => under(before, range)));
    return { index, heads: [head], spans, listed };
  }
  const reverse = direction === "backward";
  const spans = (reverse ? ranges.toReversed() : ranges).map(({ from, to }) => ({ from, to, reverse }));
  return { index, heads: combinations.map((each) => concat(head, each)), spans, listed };
}

export function under(head: Uint8Array, { from, to, reverse }: Span): Span {
  return { from: concat(head, from), to: concat(head, to), reverse };
}

function scanOf(primitives: Primitives, { scope, order }: Prepared): Route {
  const { bucket, kind, key, keyPrefix, sorts } = scope;
  if (key === undefined) {
    const leg = { index: undefined, heads: [NOTHING], spans: [spanOfPart(0, 1)] };
    return { prefix: idPrefixOf(primitives, bucket, keyPrefix, kind), legs: [NO_LEG, leg], isOrdered: false };
  }
  const prefix = idOf(primitives, bucket, key, kind);
  const isOrdered = order?.fields.length === 0;
  const bounds = boundsOf(sorts, (bound) => bytesOfText(bound, primitives.text));
  const span = spanOf(NOTHING, bounds, isOrdered && order.isDescending);
  const leg = { index: undefined, heads: [positionOf(hashOfId(primitives, prefix), prefix)], spans: [span] };
  return { prefix, legs: [NO_LEG, leg], isOrdered };
}
