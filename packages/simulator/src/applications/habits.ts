/**
 * The ways in which a form's save reaches the cluster. No program passes an idempotency key: a user clicks twice, a proxy repeats a request,
 * and a load balancer hands the save to a process that has not seen the read, and that also saves for other users.
 */
import type { Document, Documents, Written } from "@kvorum/client";
import { forgetContext, readKinds, readNameIn, recall } from "@kvorum/client/internal";
import type { Rng } from "@kvorum/core";

export const SENT_TWICE = "saves sent twice at once";
export const SENT_LATER = "saves sent again later";
export const SENT_ELSEWHERE = "saves through another process";
export const SENT_FIRST = "saves after a read that found nothing";
export const CONTEXT_USED = "saves refused with context-used";
/** What a batch of runs must have met. */
export const habitEvents = [SENT_TWICE, SENT_LATER, SENT_ELSEWHERE, SENT_FIRST, CONTEXT_USED] as const;

/** A process with a client of its own. */
export interface Server<T> {
  readonly side: number;
  readonly documents: Documents<T>;
  /** The contexts that it has returned or received. */
  readonly contextsMet: Set<string>;
}

/** What a read or a save has returned. */
export type Found<T> = Document<T> | Written;

/** The options by which a save says what its user had read. */
export type Origin<T> = { readonly context: string | null | undefined } | { readonly base: Found<T> | undefined };

/** How one save is sent. */
export interface Delivery<T> {
  readonly origin: Origin<T>;
  readonly through: Server<T>;
  /** The same request once more. Without `afterMs` it is sent at once, and otherwise that long after the first response. */
  readonly repeat?: { readonly through: Server<T>; readonly afterMs?: number | undefined } | undefined;
}

const SHARED_CHANCE = 0.4;
const LATER_MS = 3_000;

export class Habits<T> {
  constructor(
    private readonly rng: Rng,
    /** The processes that all users of the application share at this user's site. It may have none. */
    private readonly servers: readonly Server<T>[],
    readonly mark: (event: string) => void,
  ) {}

  /** Whether the user now saves something else with a context that a save has used. */
  reusesContext(): boolean {
    return this.rng.chance(0.1);
  }

  /** The process through which the user opens or saves a form. It is on the user's side of a network partition. */
  serverFor(own: Server<T>): Server<T> {
    return (this.rng.chance(SHARED_CHANCE) && this.servers.find(({ side }) => side === own.side)) || own;
  }

  /** `found` is what the user's read or last save has returned. */
  deliveryOf(found: Found<T> | undefined, own: Server<T>): Delivery<T> {
    const { rng } = this;
    const through = this.serverFor(own);
    if (found !== undefined && !through.contextsMet.has(found.context)) this.mark(SENT_ELSEWHERE);
    if (found === undefined) {
      this.mark(SENT_FIRST);
      // A read that found nothing has no context by which a repeat could be told from another user's save.
      return { origin: rng.pick([{ context: undefined }, { context: null }, { base: undefined }]), through };
    }
    const copy = JSON.parse(JSON.stringify(found)) as Found<T>;
    const needsBase = readNameIn(found.context)?.[0] === readKinds.unstored;
    const origin = rng.chance(0.7) && !needsBase ? { context: found.context } : { base: rng.pick([found, copy]) };
    if (!rng.chance(0.25)) return { origin, through };
    const afterMs = rng.chance(0.5) ? rng.below(LATER_MS) : undefined;
    this.mark(afterMs === undefined ? SENT_TWICE : SENT_LATER);
    // A repeat on the other side of a network partition is recognized only by a process that knows the read.
    const others = this.servers.filter(({ side }) => side === own.side || (through === own && isRemembered(found)));
    const other = others.length > 0 && rng.chance(0.5) ? rng.pick(others) : through;
    return { origin, through, repeat: { through: other, afterMs } };
  }
}

/** All simulated clients share one process, and so its memory of reads. A real server knows nothing of a context that is new to it. */
export function handOver<T>({ context }: Found<T>, { contextsMet }: Server<T>): void {
  if (!contextsMet.has(context)) forgetContext(context);
  contextsMet.add(context);
}

function isRemembered<T>({ context }: Found<T>): boolean {
  return recall(context, "state") !== undefined;
}
