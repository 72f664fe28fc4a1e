/**
 * Tests an application's resolver, the function that merges siblings into one value. All clients must arrive at the
 * same value, even if they see the siblings in another order, merge some of them first, or see one twice. If they would
 * not, the test reports a counter-example.
 */
import { inFull } from "#platform";
import { ConflictError } from "../base/errors.js";
import type { Sibling } from "../base/results/read-result.js";
import { same } from "../values/resolvers/canonical.js";
import { newest, Undecided, type History, type Resolver } from "../values/resolvers/resolver.js";
import { refuseUnlisted } from "../base/unknown-options.js";
import { casesOf, type Arbitrary, type CheckOptions } from "./cases.js";

export type { CheckOptions };
import { siblingOf } from "./siblings.js";

export type Law = "deterministic" | "commutative" | "associative" | "idempotent" | "total";

/**
 * The result of a successful {@link checkResolver}: how many cases were tried, and the laws that held in all of them.
 */
export interface CheckReport {
  readonly cases: number;
  readonly laws: readonly Law[];
}

/** Thrown by {@link checkResolver}. The message contains the counter-example. */
export class ResolverLawError extends Error {
  override readonly name = "ResolverLawError";

  constructor(
    readonly law: Law,
    /** The values for which the law does not hold, and what the resolver returned for them, as readable text. */
    readonly counterExample: string,
  ) {
    super(`this resolver is not ${law}: ${counterExample}`);
  }
}

const laws: readonly Law[] = ["total", "deterministic", "commutative", "idempotent", "associative"];

/**
 * Tests whether a resolver obeys the laws below, on groups of three values. The values come from samples, or from a
 * fast-check arbitrary (which needs fast-check installed, and shrinks a counter-example).
 * - *total*: it returns a value synchronously and does not modify the siblings (leaving a conflict to a person is
 *   allowed);
 * - *deterministic*: two calls return the same;
 * - *commutative*: the order of the siblings does not matter;
 * - *idempotent*: a second copy of a sibling does not change the result, and a value that was resolved from two equal
 *   ones stays the same if it is resolved with itself;
 * - *associative*: resolving two siblings, writing the result back and resolving it with the third gives the same as
 *   resolving all three at once. The written value has the timestamp of the newest sibling it was made of.
 *
 * In these tests the resolver gets no common ancestor. The first three laws are then tested again on two of the values,
 * with the third as their ancestor.
 *
 * @throws ResolverLawError with the first law that does not hold.
 */
export async function checkResolver<T>(
  resolver: Resolver<T>,
  arbitraryOrSamples: Arbitrary<T> | readonly T[],
  options: CheckOptions = {},
): Promise<CheckReport> {
  refuseUnlisted("checkResolver()", options, ["cases", "seed"]);
  const cases = await casesOf(arbitraryOrSamples, options, (triple) => brokenLaw(resolver, triple));
  if (cases.broken !== undefined) throw cases.broken;
  return { cases: cases.tried, laws };
}

/**
 * Tests a resolver on three values, against laws such as commutativity. Returns an error with the first law that fails
 * and a counter-example, or undefined if all hold.
 */
function brokenLaw<T>(resolver: Resolver<T>, triple: readonly T[]): ResolverLawError | undefined {
  const siblings = triple.map((value, place) => siblingOf(value, place));
  const all = [breaksTotal, breaksPair, breaksTwin, breaksGroups, breaksOrder, breaksRepetition];
  const alone = firstBroken(all, resolver, siblings, { ancestor: undefined });
  if (alone !== undefined) return alone;
  // With an ancestor, test only that the resolver is total, deterministic and commutative. The other laws need not hold
  // then: for example, two equal increments of a counter must both count.
  const value = triple[2] as T;
  const found = firstBroken([breaksTotal, breaksPair], resolver, siblings.slice(0, 2), { ancestor: { value } });
  return found && new ResolverLawError(found.law, `with the ancestor ${inFull(value)}, ${found.counterExample}`);
}

function firstBroken<T>(
  checks: readonly (typeof breaksTotal<T>)[],
  resolver: Resolver<T>,
  siblings: readonly Sibling<T>[],
  history: History<T>,
): ResolverLawError | undefined {
  try {
    for (const broken of checks) {
      const found = broken((some) => resolver(some, history), siblings);
      if (found !== undefined) return found;
    }
  } catch (error) {
    // With these errors, a resolver leaves the conflict to a person, which is allowed. There is then no result to
    // check.
    if (error instanceof Undecided || error instanceof ConflictError) return undefined;
    return new ResolverLawError("total", `for ${listed(siblings)} it throws ${String(error)}`);
  }
  return undefined;
}

function breaksTotal<T>(resolver: Resolver<T>, siblings: readonly Sibling<T>[]): ResolverLawError | undefined {
  const before = inFull(siblings);
  const first = resolver(siblings);
  const second = resolver(siblings);
  if (first === undefined || isThenable(first)) {
    const gave = first === undefined ? "undefined" : "a promise";
    return new ResolverLawError("total", `for ${listed(siblings)} it gives ${gave}`);
  }
  if (inFull(siblings) !== before) {
    return new ResolverLawError("total", `it changes its siblings: they were ${before}`);
  }
  if (same(first, second)) return undefined;
  return new ResolverLawError(
    "deterministic",
    `for ${listed(siblings)} it gives ${inFull(first)} once and ${inFull(second)} then`,
  );
}

function breaksPair<T>(resolver: Resolver<T>, siblings: readonly Sibling<T>[]): ResolverLawError | undefined {
  const [a, b] = siblings as [Sibling<T>, Sibling<T>];
  return breaksOrderOf(resolver, [a, b], [[b, a]]);
}

function breaksOrder<T>(resolver: Resolver<T>, siblings: readonly Sibling<T>[]): ResolverLawError | undefined {
  const [a, b, c] = siblings as [Sibling<T>, Sibling<T>, Sibling<T>];
  return breaksOrderOf(resolver, siblings, [
    [b, a, c],
    [c, b, a],
    [b, c, a],
  ]);
}

function breaksOrderOf<T>(
  resolver: Resolver<T>,
  siblings: readonly Sibling<T>[],
  orders: readonly (readonly Sibling<T>[])[],
): ResolverLawError | undefined {
  const asGiven = resolver(siblings);
  for (const order of orders) {
    const otherwise = resolver(order);
    if (same(asGiven, otherwise)) continue;
    const story = `${listed(siblings)} gives ${inFull(asGiven)}, and ${listed(order)} gives ${inFull(otherwise)}`;
    return new ResolverLawError("commutative", story);
  }
  return undefined;
}

/**
 * Tests idempotence on two siblings with the same value. A resolver may normalize the value, for example sort it, but
 * resolving that result with itself must not change it further.
 */
function breaksTwin<T>(resolver: Resolver<T>, siblings: readonly Sibling<T>[]): ResolverLawError | undefined {
  const [a] = siblings as [Sibling<T>];
  const again = twinOf(a);
  const once = resolver([a, again]);
  const twice = resolver([
    { ...a, value: once },
    { ...again, value: once },
  ]);
  if (same(once, twice)) return undefined;
  const story = `${inFull(a.value)} twice gives ${inFull(once)}, and that twice gives ${inFull(twice)}`;
  return new ResolverLawError("idempotent", story);
}

function breaksRepetition<T>(resolver: Resolver<T>, siblings: readonly Sibling<T>[]): ResolverLawError | undefined {
  const [a] = siblings as [Sibling<T>];
  const asGiven = resolver(siblings);
  const oneMore = resolver([...siblings, twinOf(a)]);
  if (same(oneMore, asGiven)) return undefined;
  const story = `${listed(siblings)} gives ${inFull(asGiven)}, and with ${inFull(a.value)} once more it gives ${inFull(oneMore)}`;
  return new ResolverLawError("idempotent", story);
}

/**
 * Creates another sibling with the same value and timestamp, but a different dot, to test that a duplicate does not
 * change a resolver's result. The index 7 is one that no other test sibling has.
 */
function twinOf<T>(sibling: Sibling<T>): Sibling<T> {
  return { ...siblingOf(sibling.value, 7), timestamp: sibling.timestamp };
}

function breaksGroups<T>(resolver: Resolver<T>, siblings: readonly Sibling<T>[]): ResolverLawError | undefined {
  const [a, b, c] = siblings as [Sibling<T>, Sibling<T>, Sibling<T>];
  const together = resolver(siblings);
  for (const [[x, y], z] of [
    [[a, b], c],
    [[b, c], a],
    [[a, c], b],
  ] as const) {
    const pair = resolver([x, y]);
    const inSteps = resolver([{ ...newest([x, y]), value: pair }, z]);
    if (same(together, inSteps)) continue;
    const story =
      `${listed(siblings)} at once gives ${inFull(together)}; ${listed([x, y])} first gives ${inFull(pair)}, ` +
      `and that with ${inFull(z.value)} gives ${inFull(inSteps)}`;
    return new ResolverLawError("associative", story);
  }
  return undefined;
}

function isThenable(value: unknown): boolean {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}

function listed(siblings: readonly Sibling<unknown>[]): string {
  return `[${siblings.map(({ value }) => inFull(value)).join(", ")}]`;
}
