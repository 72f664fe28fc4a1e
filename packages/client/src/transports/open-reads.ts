/**
 * Finds the read on which a put without a context may be based, so that the put replaces none of the client's writes
 * that this read has missed (I2601, decision 118).
 *
 * A read is *open* until a write has used it. A put uses the latest open read of its key in its own *flow*: the chain
 * of calls and awaits that leads to it, such as one request of a server. A browser cannot tell flows apart, and no flow
 * includes what a called function does after its first `await`. So a put whose flow has no open read uses the latest
 * one of the whole client.
 */
import { flowStorage, realTime } from "#platform";
import { Recent } from "../base/recent.js";

/** How long an open read counts for puts outside its flow. Most reads are never followed by a write. */
const OPEN_MS = 10_000;
const KEYS_MAX = 4_096;
const STATES_OF_KEY_MAX = 64;
/** A flow remembers at least this many of its latest reads, and at most twice as many. */
const READS_OF_FLOW = 8;

/** The state of the client's own writes of a key. */
export interface OwnState {
  /** Changes whenever one of these writes begins or ends. */
  readonly revision: number;
  /** The context of the latest one that has succeeded. */
  readonly context: Uint8Array;
}

/** The open reads of a key that began in one state. */
interface Group extends OwnState {
  readonly owner: OpenReads;
  readonly name: string;
  count: number;
  lastMs: number;
}

interface Read {
  readonly group: Group;
  /** `outdated`: a later read may stand in for this one, so only a put in its own flow can still use it. */
  stage: "pending" | "open" | "outdated" | "used";
}

/** The reads of a flow, the latest first. It is a linked list, so that a read need not copy those before it. */
interface Flow {
  readonly read: Read;
  readonly before: Flow | undefined;
  readonly length: number;
}

const flows = flowStorage<Flow>();

export class OpenReads {
  /** For each key, its groups, the latest last. */
  readonly #groups = new Recent<Group[]>(KEYS_MAX);

  /** Notes a read of the key `name` that begins in `state`, and returns a promise with its outcome. */
  add<T>(name: string, state: OwnState, reading: Promise<T>): Promise<T> {
    const groups = this.#groupsOf(name, state);
    const group = groups.at(-1) as Group;
    const read: Read = { group, stage: "pending" };
    let flow = flows.getStore();
    if (groups.length > 1 || flow?.length === 2 * READS_OF_FLOW) flow = this.#shortened(flow, group);
    flows.enterWith(withRead(flow, read));
    return reading.then((result) => {
      read.stage = "open";
      group.count++;
      group.lastMs = realTime.now();
      return result;
    });
  }

  /** Uses the latest open read of the key in the current flow, and returns the state in which it began. */
  useInFlow(name: string): OwnState | undefined {
    for (let flow = flows.getStore(); flow !== undefined; flow = flow.before) {
      const { read } = flow;
      if (!isUsable(read) || !this.#isOf(name, read)) continue;
      close(read, "used");
      return read.group;
    }
    return undefined;
  }

  /** Like {@link useInFlow}, but falls back on the client's latest open read of the key. */
  use(name: string): OwnState | undefined {
    const own = this.useInFlow(name);
    if (own !== undefined) return own;
    const group = this.#groups.get(name)?.findLast(({ count }) => count > 0);
    if (group === undefined || realTime.now() - group.lastMs > OPEN_MS) return undefined;
    group.count--;
    return group;
  }

  #isOf(name: string, { group }: Read): boolean {
    return group.name === name && group.owner === this;
  }

  /** Returns the latest unused reads of a flow that now reads a key in `group`, except that key's reads of other groups. */
  #shortened(whole: Flow | undefined, group: Group): Flow | undefined {
    const kept: Read[] = [];
    for (let flow = whole; flow !== undefined; flow = flow.before) {
      const { read } = flow;
      if (read.stage === "used") continue;
      // This flow reads the key again after a write, so its next put does not rest on the earlier read. But a flow
      // inherits the reads of the functions that it has started without awaiting them, and those may still write.
      if (read.group !== group && this.#isOf(group.name, read)) close(read, "outdated");
      else if (kept.length < READS_OF_FLOW) kept.push(read);
    }
    return kept.reduceRight<Flow | undefined>(withRead, undefined);
  }

  /** Returns the key's groups, of which the last is that of the given state. */
  #groupsOf(name: string, { revision, context }: OwnState): readonly Group[] {
    const groups = this.#groups.get(name) ?? [];
    this.#groups.set(name, groups);
    if (groups.at(-1)?.revision === revision) return groups;
    if (groups.push({ revision, context, owner: this, name, count: 0, lastMs: 0 }) > STATES_OF_KEY_MAX) groups.shift();
    return groups;
  }
}

function withRead(before: Flow | undefined, read: Read): Flow {
  return { read, before, length: (before?.length ?? 0) + 1 };
}

function isUsable({ stage }: Read): boolean {
  return stage === "open" || stage === "outdated";
}

function close(read: Read, stage: "outdated" | "used"): void {
  if (read.stage === "pending") return;
  if (read.stage === "open" && read.group.count > 0) read.group.count--;
  read.stage = stage;
}
