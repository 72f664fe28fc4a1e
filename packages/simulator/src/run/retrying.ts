/** In some runs, further clients retry their writes, also much later, and all members restart meanwhile (retrying/). */
import type { Rng } from "@kvorum/core";
import { allHealers } from "../world/healers.js";
import { type Retried, retriedKinds, type RunConfig } from "./config.js";

/** Of the runs that have room for them. */
const SHARE_OF_RUNS = 0.75;
const TINY_JOURNAL_SHARE = 0.3;
const DRAWN: readonly Retried[] = [...retriedKinds, "keys", "keys", "documents", "consistent-table"];
/** A sole owner's torn record stays unreadable, and these clients demand every answer in the end. */
const OWNERS_MIN = 3;
/** Retries are recognised only while clocks differ by less than a minute. A run sets a clock at most twice. */
const CLOCKS = { skewMsMax: 20_000, clockErrorMs: 500, wrongFromStart: undefined };

/** Undefined for most runs, and for all that have another costly subject. */
export function drawRetried(rng: Rng, { nodes, replicas, contention, errs, absences }: RunConfig): Retried | undefined {
  const isTaken = contention !== undefined || errs === true || absences !== undefined;
  return !isTaken && Math.min(nodes, replicas) >= OWNERS_MIN && rng.chance(SHARE_OF_RUNS) ? rng.pick(DRAWN) : undefined;
}

export function withRetrying(rng: Rng, config: RunConfig, retrying: Retried): RunConfig {
  const { contention: _, ...drawn } = config;
  return {
    ...drawn,
    ...CLOCKS,
    retrying,
    activeMs: 6_000,
    operations: 160,
    keys: 40,
    nodes: Math.max(OWNERS_MIN, drawn.nodes),
    replicas: Math.max(OWNERS_MIN, drawn.replicas),
    streams: false,
    ordered: drawn.ordered === true && !hasTables(retrying),
    requestsInFlightMax: 4_096,
    // With all families beside the restarts, there would seldom be a quorum.
    families: drawn.families.filter((family) => family === "ring" || rng.fork(family).chance(0.7)),
    ...(takesOneCopy(retrying) && { healers: allHealers }),
    ...(!hasTables(retrying) && drawTinyJournal(rng.fork("journal"))),
  };
}

/** The checkers of the ordinary clients trust the journal, so those name no writes then. */
function drawTinyJournal(rng: Rng): Partial<RunConfig> {
  if (!rng.chance(TINY_JOURNAL_SHARE)) return {};
  return {
    journalBytesMax: rng.pick([1_500, 6_000, 24_000]),
    sloppyShare: 0,
    ownShare: 0,
    batchShare: 0,
    ordered: false,
  };
}

export function hasTables(retrying: Retried | undefined): boolean {
  return retrying?.includes("table") === true;
}

/** Whether a single member, also a fallback, may acknowledge a write. */
export function takesOneCopy(retrying: Retried | undefined): boolean {
  return retrying?.startsWith("lax-") === true || retrying === "available-table";
}
