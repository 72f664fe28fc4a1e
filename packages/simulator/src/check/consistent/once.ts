/** At most once: no write takes effect twice, none that was refused takes effect, and no retry fails because of its own first attempt. */
import { addTo, firstToEnd, proofOf, sightingsOf, type Call, type Contradiction, type Sightings } from "./calls.js";

export function once(calls: readonly Call[]): Contradiction[] {
  const sightings = sightingsOf(calls);
  const firsts = new Map(calls.filter(({ isRepeat }) => isRepeat !== true).map((call) => [call.name, call]));
  return [
    ...twoVersions(sightings, firsts),
    ...countedTwice([...firsts.values()]),
    ...calls.flatMap((call) => denied(call, sightings, firsts)),
  ];
}

function* twoVersions(sightings: Sightings, firsts: ReadonlyMap<string, Call>): Iterable<Contradiction> {
  for (const [key, writes] of sightings) {
    for (const [name, [first, ...others]] of writes) {
      const other = others.find(({ version }) => version !== first?.version);
      if (first === undefined || other === undefined) continue;
      const calls = [firsts.get(name) ?? first.call, first.call, other.call];
      yield { invariant: "nothing-takes-effect-twice", why: `${name} wrote two versions of ${key}`, calls };
    }
  }
}

/** The first effect of an increment may never have been read, but it stays in the amount. */
function* countedTwice(calls: readonly Call[]): Iterable<Contradiction> {
  const increments = new Map<string, Call[]>();
  const highest = new Map<string, { readonly amount: number; readonly call: Call }>();
  const replaced = new Set<string>();
  for (const call of calls.filter(({ outcome }) => outcome === "done" || outcome === "unknown")) {
    for (const [at, { key, action }] of call.accesses.entries()) {
      if (action === "increment") addTo(increments, key, call);
      if (action === "put") replaced.add(key);
      const amount = call.told[at]?.value?.amount ?? 0;
      if (amount > (highest.get(key)?.amount ?? 0)) highest.set(key, { amount, call });
    }
  }
  for (const [key, { amount, call }] of highest) {
    const sent = increments.get(key)?.length ?? 0;
    if (replaced.has(key) || amount <= sent) continue;
    const why = `${key} counts ${amount}, but only ${sent} increments may have taken effect`;
    yield { invariant: "nothing-takes-effect-twice", why, calls: [call] };
  }
}

function denied(call: Call, sightings: Sightings, firsts: ReadonlyMap<string, Call>): Contradiction[] {
  const { name, outcome, nodes, isRepeat = false } = call;
  // A repeat that fails without effect says nothing about the first call.
  if (outcome !== "refused" && (outcome !== "not-done" || isRepeat)) return [];
  const proof = isRepeat ? firsts.get(name) : proofOf(call, sightings);
  if (proof === undefined) return [];
  const isOwn = outcome === "refused" && (isRepeat || nodes.length > 1) && firstToEnd([call, proof]) === proof;
  const invariant = isOwn ? "no-retry-fails-by-its-own-write" : "nothing-refused-takes-effect";
  return [{ invariant, why: `${name} was told that it had no effect, but it had`, calls: [call, proof] }];
}
