/**
 * Generates the test cases for `checkResolver`, each of which is three values. From a list of sample values, it takes
 * all combinations if there are few samples, and a random selection if there are many. With a fast-check arbitrary,
 * fast-check generates them, and can shrink a failing case.
 */
import { Rng } from "@kvorum/core/client";

export interface CheckOptions {
  /** How many groups of three values to try (default 200). If the samples allow fewer, each is tried once. */
  readonly cases?: number | undefined;
  /** Seed of the random choices. The same seed repeats a run. */
  readonly seed?: number | undefined;
}

/**
 * A fast-check arbitrary. This declares only the part of its type that is needed to recognize one, so that fast-check
 * need not be installed.
 */
export interface Arbitrary<T> {
  generate(...args: never[]): { readonly value: T };
}

interface Tried {
  readonly tried: number;
  readonly broken: Error | undefined;
}

type Judge<T> = (triple: readonly T[]) => Error | undefined;

const CASES_DEFAULT = 200;

export async function casesOf<T>(
  from: Arbitrary<T> | readonly T[],
  { cases = CASES_DEFAULT, seed = 1 }: CheckOptions,
  judge: Judge<T>,
): Promise<Tried> {
  return isList(from) ? ofSamples(from, cases, seed, judge) : ofArbitrary(from, cases, seed, judge);
}

function isList<T>(from: Arbitrary<T> | readonly T[]): from is readonly T[] {
  return Array.isArray(from);
}

function ofSamples<T>(samples: readonly T[], cases: number, seed: number, judge: Judge<T>): Tried {
  if (samples.length === 0) throw new TypeError("give at least one sample value");
  let tried = 0;
  for (const triple of triplesOf(samples, cases, seed)) {
    tried++;
    const broken = judge(triple);
    if (broken !== undefined) return { tried, broken };
  }
  return { tried, broken: undefined };
}

/**
 * Yields the groups of three values on which a resolver is tested. These are all triples of `samples` if there are at
 * most `cases` of them, beginning with the first samples. Otherwise it yields `cases` random ones, which depend on
 * `seed`.
 */
function* triplesOf<T>(samples: readonly T[], cases: number, seed: number): Generator<readonly T[]> {
  const { length } = samples;
  const rng = length ** 3 <= cases ? undefined : new Rng(seed);
  const count = Math.min(cases, length ** 3);
  for (let i = 0; i < count; i++) {
    const places = rng
      ? [rng.below(length), rng.below(length), rng.below(length)]
      : [i % length, Math.floor(i / length) % length, Math.floor(i / length ** 2)];
    yield places.map((place) => samples[place] as T);
  }
}

async function ofArbitrary<T>(arbitrary: Arbitrary<T>, cases: number, seed: number, judge: Judge<T>): Promise<Tried> {
  // The module's name is in a variable, so that bundlers do not try to resolve it. They would fail in a project that
  // uses only `openFake`, and has not installed fast-check.
  const name = "fast-check";
  const fc = (await import(/* @vite-ignore */ /* webpackIgnore: true */ name).catch((cause: unknown) => {
    throw new Error("fast-check is not installed: install it, or give sample values", { cause });
  })) as typeof import("fast-check");
  const values = arbitrary as unknown as import("fast-check").Arbitrary<T>;
  let tried = 0;
  // The error of the last case that failed. fast-check shrinks only from cases that fail, so the last is the smallest.
  let broken: Error | undefined;
  const holds = fc.property(fc.tuple(values, values, values), (triple) => {
    if (broken === undefined) tried++;
    const found = judge(triple);
    broken = found ?? broken;
    return found === undefined;
  });
  try {
    await fc.assert(holds, { numRuns: cases, seed });
  } catch (error) {
    if (broken === undefined) throw error;
  }
  return { tried, broken };
}
