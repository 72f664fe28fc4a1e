/**
 * Strict serializability: the calls that took effect have one order over all keys, which agrees with real time. Versions tell which call must
 * precede which (Adya's dependencies), and no such order exists if these form a cycle. Write skew is a cycle of two transactions.
 */
import { addTo, proofOf, sightingsOf, type Call, type Contradiction, type Sightings } from "./calls.js";

/** A call, or the moment at which one started. Moments spare an edge from each call to every later one. */
type Vertex = Call | number;
type Edges = Map<Vertex, Vertex[]>;

/** The version of a key before its first write. It sorts before all others. */
const UNWRITTEN = "";

export function serializable(all: readonly Call[]): Contradiction[] {
  const sightings = sightingsOf(all);
  const calls = all.filter(
    (call) => call.isRepeat !== true && call.outcome !== "refused" && proofOf(call, sightings) !== undefined,
  );
  const edges: Edges = new Map();
  addDependencies(edges, calls, sightings, keysThatEnd(all));
  addRealTime(edges, calls);
  const start = vertexOnCycle(edges);
  if (start === undefined) return [];
  const cycle = shortestCycle(edges, start).filter((vertex) => typeof vertex !== "number");
  const why = `each of these must precede the next, and the last the first: ${cycle.map(({ name }) => name).join(", ")}`;
  return [{ invariant: "strictly-serializable", why, calls: cycle }];
}

/** These keys may be absent several times, so their absence does not tell when a call took effect. */
function keysThatEnd(calls: readonly Call[]): ReadonlySet<string> {
  const ending = calls
    .flatMap(({ accesses }) => accesses)
    .filter((each) => each.action === "delete" || each.ttlSeconds);
  return new Set(ending.map(({ key }) => key));
}

/** A version's writer precedes its readers, and both precede the writer of the next version. */
function addDependencies(
  edges: Edges,
  calls: readonly Call[],
  sightings: Sightings,
  ending: ReadonlySet<string>,
): void {
  const byName = new Map(calls.map((call) => [call.name, call]));
  const readers = new Map<string, Call[]>();
  for (const call of calls) {
    for (const [at, { key, action, ifVersion, ifAbsent }] of call.accesses.entries()) {
      const told = action === "get" ? call.told[at] : undefined;
      const isAbsent = told === undefined ? ifAbsent === true : told.version === undefined;
      const version = isAbsent && !ending.has(key) ? UNWRITTEN : (told?.version ?? ifVersion);
      if (version !== undefined) addTo(readers, `${version} ${key}`, call);
    }
  }
  const precede = (first: Call | undefined, second: Call | undefined): void => {
    if (first !== undefined && second !== undefined && first !== second) addTo(edges, first, second);
  };
  for (const [key, writes] of sightings) {
    const chain = [...writes].map(([name, [seen]]) => ({ writer: byName.get(name), version: seen?.version ?? "" }));
    chain.push({ writer: undefined, version: UNWRITTEN });
    chain.sort((a, b) => (a.version < b.version ? -1 : 1));
    for (const [at, { writer, version }] of chain.entries()) {
      const next = chain[at + 1]?.writer;
      precede(writer, next);
      for (const reader of readers.get(`${version} ${key}`) ?? []) {
        precede(writer, reader);
        precede(reader, next);
      }
    }
  }
}

function addRealTime(edges: Edges, calls: readonly Call[]): void {
  const starts = calls.toSorted((a, b) => a.startMs - b.startMs);
  for (const [moment, call] of starts.entries()) edges.set(moment, [call, moment + 1]);
  let moment = 0;
  for (const call of calls.filter(({ outcome }) => outcome === "done").sort((a, b) => a.endMs - b.endMs)) {
    while ((starts[moment]?.startMs ?? Infinity) <= call.endMs) moment++;
    addTo(edges, call, moment);
  }
}

/** A depth-first search, without recursion because paths are as long as the history. */
function vertexOnCycle(edges: Edges): Vertex | undefined {
  const states = new Map<Vertex, "on the path" | "left">();
  const path = [{ vertex: -1 as Vertex, ahead: [...edges.keys()] }];
  for (let last = path.at(-1); last !== undefined; last = path.at(-1)) {
    const vertex = last.ahead.pop();
    if (vertex === undefined) {
      states.set(last.vertex, "left");
      path.pop();
    } else if (states.get(vertex) === "on the path") {
      return vertex;
    } else if (!states.has(vertex)) {
      states.set(vertex, "on the path");
      path.push({ vertex, ahead: [...(edges.get(vertex) ?? [])] });
    }
  }
  return undefined;
}

/** The cycle through `start` with the fewest calls: a breadth-first search in which moments cost nothing. */
function shortestCycle(edges: Edges, start: Vertex): Vertex[] {
  const before = new Map<Vertex, Vertex>();
  for (let level = [start]; !before.has(start);) {
    const further: Vertex[] = [];
    for (const from of level) {
      for (const to of (edges.get(from) ?? []).filter((vertex) => !before.has(vertex))) {
        before.set(to, from);
        (typeof to === "number" ? level : further).push(to);
      }
    }
    level = further;
  }
  const cycle = [start];
  for (let at = before.get(start); at !== undefined && at !== start; at = before.get(at)) cycle.push(at);
  return cycle.reverse();
}
