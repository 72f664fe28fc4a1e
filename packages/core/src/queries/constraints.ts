/**
 * Finds where in an index the matches of a filter must lie. A *constraint* is a set of ranges of one path's values. It
 * may have values that do not match, but never lacks one that does (I2910).
 */
import { compareBytes, type TextCodec } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import { utf8Length } from "../base/names.js";
import { numberOf } from "../merging/values/decimal.js";
import { parseJson, type Json, type JsonObject } from "../merging/values/json.js";
import { namesOfPointer } from "../merging/values/paths.js";
import { partBytes, partsBytes } from "../ordering/index-positions.js";
import { concat, contains, isEmpty, spanUnder, within, type Span } from "../ordering/span.js";
import { conjunctsOf, type Bound, type Condition, type Filter } from "./filter.js";
import type { Model } from "./model.js";
import { EACH, isWithin, valueAtNames, type Names } from "./paths.js";
import { partOf } from "./values.js";

/** A range of encoded values of one path. */
export interface ValueSpan extends Span {
  /** If the span has one value, `from` is that value's whole part, which the next path's values follow. */
  readonly isPoint: boolean;
  /** The span as a condition of a filter, for `explain`. */
  readonly shown: Json;
}

/** Disjoint spans, in ascending order. */
export type Constraint = readonly ValueSpan[];

/** The key under which a search constrains the words of an index. No JSON Pointer equals it. */
export const WORDS = "words";

/** A part ends with a zero byte, so this byte in its place gives a bound just above it. */
const ABOVE = Uint8Array.of(1);

export function arePoints(constraint: Constraint | undefined): constraint is Constraint {
  return constraint?.every(({ isPoint }) => isPoint) === true;
}

/** The constraints of a filter by JSON Pointer, widened for the values that `model` may show for missing ones. */
export function constraintsOf(filter: Filter, model: Model, text: TextCodec): Map<string, Constraint> {
  const constraints = new Constraints(text).of(filter);
  const missing = pointOf(null, text);
  for (const [pointer, spans] of constraints) {
    if (pointer === WORDS) continue;
    const names = namesOfPointer(pointer) as Names;
    const defaults = model.defaults.filter(([above]) => isWithin(names, above));
    // An index has no entry for the elements of an array that is not stored.
    if (defaults.some(([above, json]) => names.includes(EACH, above.length) && json !== "[]"))
      constraints.delete(pointer);
    else if (model.unsure.has(pointer) || defaults.some((each) => mayFill(each, names, spans, text)))
      constraints.set(pointer, sorted([missing, ...spans]));
  }
  return constraints;
}

function mayFill([above, json]: Model["defaults"][number], names: Names, spans: Constraint, text: TextCodec): boolean {
  const value = valueAtNames(valueIn(json), names.slice(above.length));
  return value !== undefined && spans.some((span) => contains(span, pointOf(value, text).from));
}

export function pointOf(value: Json, text: TextCodec): ValueSpan {
  const part = partOf(value);
  return {
    from: partsBytes(text, [part]),
    to: concat(partBytes(text, part), ABOVE),
    reverse: false,
    isPoint: true,
    shown: value,
  };
}

class Constraints {
  constructor(private readonly text: TextCodec) {}

  of(filter: Filter): Map<string, Constraint> {
    const all = new Map<string, Constraint>();
    for (const conjunct of conjunctsOf(filter))
      for (const [pointer, spans] of this.#ofOne(conjunct)) {
        const known = all.get(pointer);
        // Conditions on elements may hold for different ones, so only one of them can be used.
        const isOfOtherElement = conjunct.op === "element" || conjunct.op === "or";
        all.set(pointer, known === undefined ? spans : isOfOtherElement ? narrower(known, spans) : both(known, spans));
      }
    return all;
  }

  #ofOne(filter: Filter): Iterable<readonly [string, Constraint]> {
    switch (filter.op) {
      case "element":
        return this.of(filter.of);
      case "or":
        return this.#ofAny(filter.of.map((each) => this.of(each)));
      case "not":
        return filter.of.op === "exists" ? [[filter.of.pointer, [pointOf(null, this.text)]]] : [];
      case "words":
        return [[WORDS, [this.#beginning(filter.terms.reduce((a, b) => (b.length > a.length ? b : a)))]]];
      case "and":
      case "exists":
      case "size":
        return [];
      default:
        return [[(filter as Condition).pointer, this.#spansOf(filter as Condition)]];
    }
  }

  /** Alternatives constrain a path if each lists values for it, as `$in` would. */
  #ofAny([first, ...others]: readonly Map<string, Constraint>[]): [string, Constraint][] {
    if (first === undefined) return [[WORDS, []]];
    return [...first].flatMap(([pointer, spans]): [string, Constraint][] => {
      const all = [spans, ...others.map((each) => each.get(pointer))];
      return all.every(arePoints) ? [[pointer, sorted(all.flat())]] : [];
    });
  }

  #spansOf(condition: Condition): Constraint {
    if (condition.op === "in") return sorted([...condition.values].map((json) => pointOf(valueIn(json), this.text)));
    return [condition.op === "begins" ? this.#beginning(condition.prefix) : this.#bounded(condition as Bound)];
  }

  #beginning(prefix: string): ValueSpan {
    return { ...spanUnder(partBytes(this.text, partOf(prefix))), isPoint: false, shown: { $beginsWith: prefix } };
  }

  #bounded({ op, bound, digits }: Bound): ValueSpan {
    const part = partOf(bound);
    const at = partBytes(this.text, part);
    const ofType = spanUnder(partBytes(this.text, part.charAt(0)));
    // An index rounds large numbers and shortens long strings, so other values may share the bound's place.
    const isShared =
      digits !== undefined || (typeof bound === "string" && utf8Length(bound) > sharedLimits.indexStringBytesMax);
    const isIncluded = isShared || op === "$gte" || op === "$lte";
    const span =
      op === "$gt" || op === "$gte"
        ? { ...ofType, from: isIncluded ? at : concat(at, ABOVE) }
        : { ...ofType, to: isIncluded ? concat(at, ABOVE) : at };
    return { ...span, isPoint: false, shown: { [op]: digits === undefined ? bound : numberOf(digits) } };
  }
}

function valueIn(json: string): Json {
  return (parseJson(json) as { value: Json }).value;
}

/** Sorts spans, and drops each that begins inside the one before it. Only a point can, so no value is lost. */
function sorted(spans: readonly ValueSpan[]): Constraint {
  const all = spans.toSorted((a, b) => compareBytes(a.from, b.from) || compareBytes(b.to, a.to));
  return all.filter((span, at) => at === 0 || !contains(all[at - 1] as Span, span.from));
}

function narrower(a: Constraint, b: Constraint): Constraint {
  return arePoints(b) && (!arePoints(a) || b.length < a.length) ? b : a;
}

function both(a: Constraint, b: Constraint): Constraint {
  if (arePoints(a) || arePoints(b)) return narrower(a, b);
  const first = a[0] as ValueSpan;
  const second = b[0] as ValueSpan;
  const shown = { ...(first.shown as JsonObject), ...(second.shown as JsonObject) };
  const span = { ...within(first, second), isPoint: false, shown };
  return isEmpty(span) ? [] : [span];
}
