/** This node's archives of dropped receipts, for all busy registers (consensus/archive.ts). Owners lend them to each other. */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { Archive } from "../../consensus/archive.js";
import { compareBallots } from "../../consensus/ballot.js";
import { checkReceipts, NO_RECEIPTS } from "../../consensus/receipts.js";
import type { Register } from "../../consensus/register.js";
import { MalformedError } from "../../base/bytes.js";
import type { ArchiveSaid, AskArchive } from "../../wire/register-messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import type { Peers } from "../rpc/peers.js";

export interface ArchivesOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly placements: Pick<Placements, "of" | "keyOf">;
}

/** What an archive takes in memory beside its receipts. */
const ARCHIVE_BYTES = 512;
/** The key's operations wait for the answers, so it is not asked for long, nor often. */
const BORROW_TIMEOUT_MS = 500;
const BORROW_INTERVAL_MS = 2_000;
const NOTHING: ArchiveSaid = { kind: "archive-said", receipts: NO_RECEIPTS, horizon: undefined };

export class Archives {
  readonly #options: ArchivesOptions;
  /** By the key's hash, the least recently written first. */
  readonly #archives = new Map<bigint, Archive>();
  readonly #borrowedAtMs = new WeakMap<Archive, number>();
  #bytes = 0;

  constructor(options: ArchivesOptions) {
    this.#options = options;
  }

  /** The key's archive, if it leads to this state. */
  of({ hash }: KeyId, register: Register): Archive | undefined {
    if (register.dropped === undefined) return undefined;
    const archive = this.#archives.get(hash);
    return archive?.leadsTo(register) === true ? archive : undefined;
  }

  /** This node replaces the key's state `before` by `after`. */
  follow(key: KeyId, before: Register, after: Register): void {
    const { clock } = this.#options.environment;
    const { dropped } = after;
    if (dropped === undefined) return;
    const known = this.#take(key);
    // Receipts that were dropped for their age are of no use any more.
    if ((dropped.atSeconds + 1) * 1000 <= clock.wallMs() - limits.receiptLifeMs) return;
    const nowMs = clock.monotonicMs();
    if (known?.follow(before, after, nowMs) === true) return this.#keep(key, known);
    const begun = beginningAt(before, nowMs);
    this.#keep(key, begun.follow(before, after, nowMs) ? begun : beginningAt(after, nowMs));
  }

  /** Asks the other owners for their archives, and keeps the longest. False, without calling `done`, if that was just done. */
  borrow(key: KeyId, register: Register, done: () => void): boolean {
    const { environment, peers, membership, placements } = this.#options;
    const { self, clock } = environment;
    const nowMs = clock.monotonicMs();
    let best = this.of(key, register) ?? beginningAt(register, nowMs);
    if (register.dropped === undefined || nowMs - (this.#borrowedAtMs.get(best) ?? -Infinity) < BORROW_INTERVAL_MS)
      return false;
    const others = placements.of(key.partition).all.filter((name) => name !== self && membership.seemsAlive(name));
    const question: AskArchive = { kind: "archive", id: key.id, upTo: register.dropped.ballot };
    peers.gather(
      others,
      question,
      nowMs + BORROW_TIMEOUT_MS,
      () => {},
      (replies) => {
        for (const reply of replies.values()) {
          const lent = reply.kind === "archive-said" ? archiveOf(reply, clock.monotonicMs()) : undefined;
          if (lent?.leadsTo(register) === true && reachesFurther(lent, best)) best = lent;
        }
        this.#borrowedAtMs.set(best, clock.monotonicMs());
        this.#take(key);
        this.#keep(key, best);
        done();
      },
    );
    return true;
  }

  lend({ id, upTo }: AskArchive): ArchiveSaid {
    const { environment, placements } = this.#options;
    const archive = this.#archives.get(placements.keyOf(id).hash);
    if (archive?.leadsTo({ dropped: { ballot: upTo, atSeconds: 0 } }) !== true) return NOTHING;
    const { receipts, horizon } = archive;
    const agoMs = Math.floor(environment.clock.monotonicMs() - (horizon?.madeByMs ?? 0));
    return { kind: "archive-said", receipts, horizon: horizon && { ...horizon, agoMs } };
  }

  #take({ hash }: KeyId): Archive | undefined {
    const archive = this.#archives.get(hash);
    if (archive !== undefined) this.#bytes -= ARCHIVE_BYTES + archive.bytes;
    this.#archives.delete(hash);
    return archive;
  }

  #keep({ hash }: KeyId, archive: Archive): void {
    const bytesMax = this.#options.environment.settings.archivedReceiptBytesMax;
    archive.shrink(bytesMax);
    this.#bytes += ARCHIVE_BYTES + archive.bytes;
    for (const [oldest, each] of this.#bytes > bytesMax ? this.#archives : []) {
      this.#bytes -= each.bytes;
      each.shrink(Math.max(0, bytesMax - this.#bytes));
      this.#bytes += each.bytes;
      if (each.bytes > 0) break;
      this.#bytes -= ARCHIVE_BYTES;
      this.#archives.delete(oldest);
    }
    this.#archives.set(hash, archive);
  }
}

/** An empty archive that leads to this state. */
function beginningAt({ dropped }: Register, nowMs: number): Archive {
  return new Archive(dropped && { ballot: dropped.ballot, atSeconds: dropped.atSeconds, madeByMs: nowMs });
}

function archiveOf({ receipts, horizon }: ArchiveSaid, nowMs: number): Archive | undefined {
  try {
    checkReceipts(receipts);
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
  const archive = new Archive(horizon && { ...horizon, madeByMs: nowMs - horizon.agoMs });
  archive.add(receipts, nowMs);
  return archive;
}

function reachesFurther({ horizon: a }: Archive, { horizon: b }: Archive): boolean {
  return b !== undefined && (a === undefined || (compareBallots(a.ballot, b.ballot) || a.madeByMs - b.madeByMs) < 0);
}
