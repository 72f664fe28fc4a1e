/** The ready-made resolvers: functions that merge a key's siblings in the client. */
import { historyOf } from "../merging/conflicted.js";
import { resolverRules } from "../merging/rules.js";
import { canonical, compareText } from "./canonical.js";
import { counter, type Counter } from "./counter.js";
import { fieldsResolver, type FieldsOptions } from "./fields.js";
import { lastWriteWins } from "./lww.js";
import { Undecided, type AnyResolver, type Resolver } from "./resolver.js";
import { threeWayResolver, type ThreeWayOptions } from "./three-way.js";
import { union } from "./union.js";

/** The types by which the resolver `max` can rank values. `<` compares them in the same way on all machines. */
export type Ordered = number | bigint | string | Date;

export const resolvers = {
  /**
   * Merges like git: a change that only one writer made is kept, in JSON by path and in text by line. If several
   * writers changed the same path, the merge rule for that path applies. Without a rule, different changes of that path
   * are a conflict, and so is a difference for which it is not known who made it. The read then rejects with a
   * {@link ConflictError}, which has the conflicts in `paths` and the rest of the value in `merged`.
   *
   * Only values that are stored as JSON or text have change records. With `msgpack()` and other formats, rules do not
   * apply, and every difference is a conflict. The exception is that writers who created the key independently may each
   * have set different fields, which are then all kept.
   */
  threeWay(options: ThreeWayOptions = {}): AnyResolver {
    return threeWayResolver(options);
  },

  /**
   * Combines two values at a time until one is left. If `merge` is commutative, associative and idempotent, all clients
   * get the same result, in any order of the siblings; `checkResolver` tests this.
   */
  merge<T>(merge: (a: T, b: T) => T): Resolver<T> {
    return (siblings) => siblings.map(({ value }) => value).reduce((a, b) => merge(a, b));
  },

  /**
   * Treats lists as sets: the result has every element of any sibling once, even one that another sibling has removed.
   * `by` returns what identifies an element, by default the element itself. See {@link union}.
   */
  union<E>(by?: (element: E) => unknown): Resolver<E[]> {
    return (siblings) => siblings.map(({ value }) => value).reduce((a, b) => union(a, b, by));
  },

  /**
   * Keeps the greatest value, or the value for which `select` returns the greatest result. If two different values are
   * equally great, it keeps the one whose JSON sorts last.
   */
  max<T>(select: (value: T) => Ordered = (value) => value as Ordered): Resolver<T> {
    return (siblings) => siblings.map(({ value }) => value).reduce((a, b) => (isHigher(select, b, a) ? b : a));
  },

  /**
   * Merges {@link Counter} values, and keeps all increments. A `Counter` takes more space with each process that counts
   * in it. To avoid that, use a plain number with the merge rule `sum`.
   */
  counter(): Resolver<Counter> {
    return (siblings) => siblings.map(({ value }) => value).reduce((a, b) => counter.merge(a, b));
  },

  /**
   * Merges JSON objects as {@link threeWay} does, but resolves conflicts itself: with your function for the field, or
   * by default by taking the newest value (see {@link FieldsOptions}).
   *
   * If it is not known which writer changed a field, as without change records or in MessagePack, the resolver does not
   * guess. It calls your function for the field if all siblings have the field, and otherwise throws a ConflictError.
   */
  fields<T extends object>(options: FieldsOptions<T> = {}): Resolver<T> {
    return fieldsResolver(options);
  },

  /**
   * Keeps the newest value by timestamp. The others are **lost**, although their writes were acknowledged; which of two
   * concurrent writes remains depends on the clocks. Use it where that is acceptable, such as for values that are
   * rewritten regularly. The cluster itself can do this too: `kv.configure(bucket, { conflicts: "lww" })`.
   */
  lww(): AnyResolver {
    return lastWriteWins;
  },

  /**
   * Resolves siblings with your own function. It gets each sibling's value, dot, clock, timestamp and origin, and `{
   * ancestor }` as its second argument. Passing the function directly as the option `resolve` does the same.
   */
  custom<T>(resolve: Resolver<T>): Resolver<T> {
    const custom: Resolver<T> = (siblings, history = historyOf(siblings)) => resolve(siblings, history);
    resolverRules.set(custom, resolverRules.get(resolve));
    return custom;
  },

  /**
   * Leaves all conflicts to a person: a read of several siblings rejects with a {@link ConflictError} that carries
   * them, and `conflicts()` lists the key.
   */
  manual(): AnyResolver {
    return (siblings) => {
      throw new Undecided(`${siblings.length} siblings need to be resolved manually`);
    };
  },
} as const;

function isHigher<T>(select: (value: T) => Ordered, a: T, b: T): boolean {
  const x = select(a);
  const y = select(b);
  if (x > y) return true;
  if (x < y) return false;
  return compareText(canonical(a), canonical(b)) > 0;
}
