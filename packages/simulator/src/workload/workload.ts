/**
 * The operations of a run's clients, as plain data that is drawn from the seed. So it can be saved, shrunk and run
 * again.
 */
import type { QuorumArg, Rng } from "@kvorum/core";
import type { RunConfig } from "../run/config.js";
import { lullEndMs } from "../run/lull.js";

/**
 * Where a write gets its context from. `blind`: it has none. `fresh`: the client reads the key first. `last`: the
 * client's last answer for the key. This may be old, which creates siblings. `own`: it has none, but replaces the
 * client's own earlier writes of this kind, like puts of the typed client.
 */
export type ContextSource = "blind" | "fresh" | "last" | "own";

export interface WorkloadStep {
  /** The tag in the written value, unique in the workload. Empty for a read. */
  readonly tag: string;
  readonly kind: "put" | "delete" | "get";
  readonly bucket: string;
  readonly key: string;
  /** An index into the list of nodes. If that node is down, the client uses the next one. */
  readonly node: number;
  /** The pause after the client's previous step. */
  readonly thinkMs: number;
  /** How long after the clients were started that pause begins at the earliest. */
  readonly notBeforeMs?: number;
  readonly timeoutMs: number;
  readonly context: ContextSource;
  readonly quorum?: QuorumArg;
  /** Whether fallbacks may count. */
  readonly sloppy?: boolean;
  /** R of the read that fetches the context. */
  readonly readQuorum?: QuorumArg;
  /** Seconds after which the value of a put expires. */
  readonly ttlSeconds?: number;
  /** The put must create the key, and is refused if there is a value. It has no context. */
  readonly ifAbsent?: boolean;
  /** The number of additional bytes in the value. */
  readonly filler: number;
  /**
   * How often the write is sent while its outcome is unknown, with one idempotency key and each time through the next
   * node.
   */
  readonly attempts: number;
  /** Whether the put is sent in one message with the next ones, if these are too. */
  readonly batched?: boolean;
  /** Whether the write is sent once more after it succeeded, like a client does whose answer was lost. */
  readonly again: boolean;
}

export interface ClientPlan {
  readonly name: string;
  /** Whether the client uses a session: read your writes, monotonic reads. */
  readonly session?: boolean;
  readonly steps: readonly WorkloadStep[];
}

export interface BucketPlan {
  readonly name: string;
  readonly conflicts: "siblings" | "lww";
}

export interface Workload {
  readonly buckets: readonly BucketPlan[];
  readonly clients: readonly ClientPlan[];
}

const SIBLINGS_BUCKET = "carts";
const LWW_BUCKET = "last";
/** The number of keys that all clients write again and again. */
const HOT_KEYS = 4;
/**
 * The number of keys whose values mostly expire. They are separate, because a checker cannot tell whether such a value
 * was lost or has expired.
 */
const BRIEF_KEYS = 6;
/** The longest pause between a session's write and its read of the same key. */
const LOOK_BACK_MS = 8;
const BRIEF_SECONDS = [1, 1, 2, 3, 20];
/** After how many steps of its client a short-lived key is deleted. Odd, because puts and deletes take turns. */
const SHORT_LIFE_STEPS = 9;
const TIMEOUTS_MS = [200, 1_000, 2_000];
/** The share of reads among all operations, without those that only fetch a context for a write. */
const GET_SHARE = 0.2;

/** The fields of the configuration that a workload needs. */
export type WorkloadShape = Pick<
  RunConfig,
  | "clients"
  | "operations"
  | "keys"
  | "nodes"
  | "activeMs"
  | "r"
  | "w"
  | "sloppyShare"
  | "sessionShare"
  | "briefShare"
  | "ownShare"
  | "batchShare"
  | "shortLivedShare"
  | "journalBytesMax"
  | "lull"
  | "contention"
>;

export function drawWorkload(rng: Rng, shape: WorkloadShape): Workload {
  const isLww = rng.chance(0.6);
  const buckets: BucketPlan[] = [{ name: SIBLINGS_BUCKET, conflicts: "siblings" }];
  if (isLww) buckets.push({ name: LWW_BUCKET, conflicts: "lww" });
  const stepsEach = Math.ceil(shape.operations / shape.clients);
  const thinkMs = shape.activeMs / stepsEach;
  const clients = Array.from({ length: shape.clients }, (_, i) => {
    const name = `c${i + 1}`;
    const own = rng.fork(name);
    const session = own.fork("session").chance(shape.sessionShare ?? 0);
    const steps = Array.from({ length: stepsEach }, (_, j) => drawStep(own, `${name}.${j}`, shape, isLww, thinkMs));
    const variedSteps = steps.map((step) => varied(own, step, session, shape));
    if (own.fork("short-lived").chance(shape.shortLivedShare ?? 0)) return { name, steps: shortLived(name, steps) };
    if (own.fork("loads").chance(shape.batchShare ?? 0)) return { name, steps: variedSteps.map(loading) };
    return { name, ...(session && { session }), steps: session ? lookingBack(own, variedSteps) : variedSteps };
  });
  return { buckets, clients: clients.map((client) => aroundLull(client, lullEndMs(shape))) };
}

/** Lets the second half of the client's steps wait for the end of the lull. */
function aroundLull(client: ClientPlan, notBeforeMs: number): ClientPlan {
  const half = notBeforeMs === 0 ? Infinity : client.steps.length / 2;
  return { ...client, steps: client.steps.map((step, at) => (at < half ? step : { ...step, notBeforeMs })) };
}

function drawStep(rng: Rng, name: string, shape: WorkloadShape, isLww: boolean, thinkMs: number): WorkloadStep {
  const kind = rng.chance(GET_SHARE) ? "get" : rng.chance(0.1) ? "delete" : "put";
  const isRetried = kind !== "get" && rng.chance(0.4) && shape.journalBytesMax === undefined;
  const own = kind === "get" ? shape.r : shape.w;
  const quorum = rng.chance(0.06) ? rng.pick<QuorumArg>(["one", "all", "quorum"]) : own;
  return {
    ...drawPlace(rng, name, kind, shape, isLww),
    tag: kind === "put" ? name : "",
    kind,
    node: rng.below(shape.nodes),
    thinkMs: Math.round(rng.float() * 2 * thinkMs),
    timeoutMs: rng.pick(TIMEOUTS_MS),
    context: kind === "get" ? "blind" : rng.pick<ContextSource>(["blind", "blind", "fresh", "last", "last"]),
    filler: rng.chance(0.03) ? rng.below(2048) : rng.below(16),
    attempts: isRetried ? 3 : 1,
    again: isRetried && rng.chance(0.3),
    ...(rng.fork(`sloppy/${name}`).chance(shape.sloppyShare ?? 0) && { sloppy: true }),
    ...(quorum !== undefined && { quorum }),
    ...(shape.r !== undefined && { readQuorum: shape.r }),
  };
}

/**
 * Adds what only some runs have. The random numbers depend on the step's own name, so that the rest of the run stays
 * the same without this.
 */
function varied(
  rng: Rng,
  drawn: WorkloadStep,
  session: boolean,
  { briefShare = 0, ownShare = 0 }: WorkloadShape,
): WorkloadStep {
  const own = rng.fork(`varied/${drawn.thinkMs}/${drawn.tag}/${drawn.key}`);
  const isOwn = drawn.kind === "put" && drawn.context === "blind" && own.fork("own").chance(ownShare);
  const step = isOwn ? { ...drawn, context: "own" as const } : drawn;
  // If reads and writes use a majority, a session rarely has to do anything.
  const isLax = own.chance(0.5) && session && step.kind === "get";
  const read = isLax ? { ...step, quorum: "one" as const } : step;
  if (!own.chance(briefShare)) return read;
  const key = `brief-${own.below(BRIEF_KEYS)}`;
  const isEnding = own.chance(0.7) && step.kind === "put";
  const ending = { ...read, key, ...(isEnding && { ttlSeconds: own.pick(BRIEF_SECONDS) }) };
  const isLock = isEnding && own.fork("lock").chance(0.4);
  return isLock ? { ...ending, key: `lock-${own.below(BRIEF_KEYS)}`, context: "blind", ifAbsent: true } : ending;
}

/** The step of a client that loads new keys, many at once. */
function loading(step: WorkloadStep): WorkloadStep {
  const { kind, tag, node, thinkMs, timeoutMs, filler, attempts } = step;
  if (kind !== "put" || step.ttlSeconds !== undefined || step.ifAbsent === true) return step;
  const place = { bucket: SIBLINGS_BUCKET, key: `once-${tag}` };
  return {
    ...place,
    kind,
    tag,
    node,
    thinkMs,
    timeoutMs,
    context: "blind",
    filler,
    attempts,
    again: false,
    batched: true,
  };
}

/**
 * The steps of a client that deletes each key that it creates. Other keys are seldom left with only a tombstone. There
 * are no retries, because the tombstone of a named write is kept for minutes.
 */
function shortLived(client: string, steps: readonly WorkloadStep[]): WorkloadStep[] {
  return steps.map((step, at) => {
    const isPut = at % 2 === 0 || at < SHORT_LIFE_STEPS;
    const tag = `${client}.${isPut ? at : at - SHORT_LIFE_STEPS}`;
    const single = { ...step, bucket: SIBLINGS_BUCKET, key: `short-${tag}`, attempts: 1, again: false };
    return isPut
      ? { ...single, kind: "put", tag, context: "blind" }
      : { ...single, kind: "delete", tag: "", context: "last" };
  });
}

/** Sessions are tested best by reading a key right after writing it, from a node that may not have the write yet. */
function lookingBack(rng: Rng, steps: readonly WorkloadStep[]): WorkloadStep[] {
  return steps.map((step, at) => {
    const before = steps[at - 1];
    const own = rng.fork(`back/${at}`);
    if (step.kind !== "get" || step.quorum !== "one" || before?.kind !== "put" || own.chance(0.2)) return step;
    const { bucket, key } = before;
    return { ...step, bucket, key, thinkMs: Math.round(own.float() * LOOK_BACK_MS) };
  });
}

function drawPlace(
  rng: Rng,
  name: string,
  kind: WorkloadStep["kind"],
  shape: WorkloadShape,
  isLww: boolean,
): { readonly bucket: string; readonly key: string } {
  const often = shape.keys / 2;
  const draw = rng.float();
  if (kind === "put" && draw < onceShare(shape)) return { bucket: SIBLINGS_BUCKET, key: `once-${name}` };
  const bucket = isLww && rng.chance(0.25) ? LWW_BUCKET : SIBLINGS_BUCKET;
  if (rng.chance(0.5)) return { bucket, key: `hot-${rng.below(HOT_KEYS)}` };
  return { bucket, key: `warm-${rng.below(Math.max(1, often - HOT_KEYS))}` };
}

/**
 * The share of puts that write a new key which no later operation touches. A hot key would hide a lost write, because the next write
 * replaces it.
 */
function onceShare(shape: WorkloadShape): number {
  const puts = shape.operations * (1 - GET_SHARE) * 0.9;
  return Math.min(0.5, shape.keys / 2 / puts);
}
