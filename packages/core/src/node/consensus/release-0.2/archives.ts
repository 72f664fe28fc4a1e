/**
 * Members of 0.2 have no journal, and cannot read a state with spans. Until the last one is upgraded, a state keeps 256
 * receipts, and the owners remember earlier ones in archives, which they lend to each other.
 */
import { MalformedError } from "../../../base/bytes.js";
import type { KeyId } from "../../../base/key-id.js";
import { limits } from "../../../base/limits.js";
import { checkReceipts, countOf, NO_RECEIPTS, type Place } from "../../../consensus/receipts.js";
import { decodeRegister, NO_REGISTER, type Register } from "../../../consensus/register.js";
import { bodyIn } from "../../../replication/record.js";
import type { ArchiveSaid, AskArchive } from "../../../wire/register-messages.js";
import type { Environment } from "../../environment.js";
import type { Membership } from "../../membership/membership.js";
import type { Placements } from "../../membership/placements.js";
import type { Replica } from "../../replica/replica.js";
import type { Gathered, Peers } from "../../rpc/peers.js";
import { Archive, receiptsUpTo } from "./archive.js";

export interface ArchivesOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Pick<Membership, "seemsAlive" | "ageDoubtMs">;
  readonly placements: Pick<Placements, "of" | "keyOf">;
  readonly replica: Pick<Replica, "glance">;
}

/** What the journal's volumes leave of its memory. */
const MEMORY_SHARE = 0.06;
/** What an archive takes in memory beside its receipts. */
const ARCHIVE_BYTES = 512;
/** The key's operations may wait for a loan, so it is not waited for long, nor asked for often. */
const LOAN_TIMEOUT_MS = 500;
const LOAN_INTERVAL_MS = 2_000;
/** Loans that no retry waits for. The first one is delayed, so that an owner which misses many rounds does not ask after each. */
const UNASKED_LOANS_MAX = 3;
const FIRST_LOAN_AFTER_MS = 200;
const NOTHING: ArchiveSaid = { kind: "archive-said", receipts: NO_RECEIPTS, horizon: undefined };

/** How often an archive was to be extended, when that was last tried, and when it is next tried unasked. */
interface Loans {
  count: number;
  askedAtMs: number;
  nextAtMs: number;
}

export class Archives {
  readonly #options: ArchivesOptions;
  /** By the key's hash, the least recently written first. */
  readonly #archives = new Map<bigint, Archive>();
  readonly #loans = new WeakMap<Archive, Loans>();
  #bytes = 0;

  constructor(options: ArchivesOptions) {
    this.#options = options;
  }

  get memoryBytes(): number {
    return this.#bytes;
  }

  /** The key's archive, if it leads to this state. */
  of({ hash }: KeyId, register: Register): Archive | undefined {
    if (register.dropped === undefined) return undefined;
    const archive = this.#archives.get(hash);
    return archive?.leadsTo(register) === true ? archive : undefined;
  }

  /** This node replaces the key's state `replaced` by `after`, or builds on `after` as its proposer. */
  follow(key: KeyId, replaced: Register, after: Register): void {
    if (after.dropped === undefined) return;
    // Receipts have gone to the journals between the last archived one and those of a state with spans.
    const before = replaced.spans.length === 0 ? replaced : NO_REGISTER;
    const known = this.#take(key);
    if (this.#hasEnded(after.dropped, after.receipts)) return;
    const nowMs = this.#options.environment.clock.monotonicMs();
    const archive = known?.follow(before, after, nowMs) === true ? known : begun(before, after, nowMs);
    this.#keep(key, archive);
    // An owner that has restarted or missed rounds fills its gap. Else all would be lost when the others restart in turn.
    const loans = this.#loansOf(archive);
    if (archive !== known) loans.nextAtMs = nowMs + FIRST_LOAN_AFTER_MS;
    else if (loans.count < UNASKED_LOANS_MAX && nowMs >= loans.nextAtMs) this.#extend(key, archive, () => {});
  }

  /** Extends the archive of this state for a retry that it cannot settle. False, without calling `done`, if that was just tried. */
  borrow(key: KeyId, register: Register, done: () => void): boolean {
    const nowMs = this.#options.environment.clock.monotonicMs();
    const archive = this.of(key, register) ?? beginningAt(register, nowMs);
    if (nowMs < this.#loansOf(archive).askedAtMs + LOAN_INTERVAL_MS) return false;
    this.#take(key);
    this.#keep(key, archive);
    this.#extend(key, archive, done);
    return true;
  }

  lend({ id, upTo }: AskArchive): ArchiveSaid {
    const { environment, placements, replica } = this.#options;
    const key = placements.keyOf(id);
    const archive = this.#archives.get(key.hash);
    // The asker's state may be higher than this node's, and have dropped receipts which that still has.
    const record = replica.glance(key);
    const own = typeof record === "object" ? decodeRegister(environment.primitives.text, bodyIn(record)) : NO_REGISTER;
    const receipts = archive && receiptsUpTo(archive.receiptsWith(own), upTo);
    if (archive === undefined || receipts === undefined) return NOTHING;
    const { horizon } = archive;
    const agoMs = Math.floor(environment.clock.monotonicMs() - (horizon?.madeByMs ?? 0));
    return { kind: "archive-said", receipts, horizon: horizon && { ...horizon, agoMs } };
  }

  /** Asks the other owners for the receipts up to the archive's horizon, and takes the most. */
  #extend(key: KeyId, archive: Archive, done: () => void): void {
    const { environment, peers, membership, placements } = this.#options;
    const { self, clock } = environment;
    const { horizon } = archive;
    const loans = this.#loansOf(archive);
    loans.count++;
    loans.askedAtMs = clock.monotonicMs();
    loans.nextAtMs = loans.askedAtMs + LOAN_INTERVAL_MS;
    if (horizon === undefined || this.#hasEnded(horizon)) return done();
    const take = (replies: Gathered): void => {
      const offers = [...replies.values()].filter((reply) => reply.kind === "archive-said");
      const most = offers.reduce((a, b) => (b.receipts.length > a.receipts.length ? b : a), NOTHING);
      const earlier = archiveOf(most, clock.monotonicMs());
      if (earlier !== undefined && this.#archives.get(key.hash) === archive) {
        this.#take(key);
        archive.prepend(earlier);
        this.#keep(key, archive);
      }
      done();
    };
    const others = placements.of(key.partition).all.filter((name) => name !== self && membership.seemsAlive(name));
    const question: AskArchive = { kind: "archive", id: key.id, upTo: horizon.ballot };
    peers.gather(others, question, loans.askedAtMs + LOAN_TIMEOUT_MS, () => {}, take);
  }

  /** Whether the dropped receipt is so old that no retry needs it. `kept`: the receipts that its state has after it. */
  #hasEnded({ atSeconds }: Place, kept?: Uint8Array): boolean {
    const { environment, membership } = this.#options;
    if ((atSeconds + 1) * 1000 > environment.clock.wallMs() - limits.receiptLifeMs) return false;
    // A state with room has dropped it for its age, which no proposer does while it doubts that.
    return membership.ageDoubtMs === 0 || (kept !== undefined && countOf(kept) < environment.settings.receiptsMax);
  }

  #loansOf(archive: Archive): Loans {
    let loans = this.#loans.get(archive);
    if (loans === undefined) this.#loans.set(archive, (loans = { count: 0, askedAtMs: -Infinity, nextAtMs: 0 }));
    return loans;
  }

  #take({ hash }: KeyId): Archive | undefined {
    const archive = this.#archives.get(hash);
    if (archive !== undefined) this.#bytes -= ARCHIVE_BYTES + archive.bytes;
    this.#archives.delete(hash);
    return archive;
  }

  #keep({ hash }: KeyId, archive: Archive): void {
    const bytesMax = this.#options.environment.settings.journalMemoryBytes * MEMORY_SHARE;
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

/** An archive that leads to `after`, with what that has dropped of `before` if the two are close enough. */
function begun(before: Register, after: Register, nowMs: number): Archive {
  const archive = beginningAt(before, nowMs);
  return archive.follow(before, after, nowMs) ? archive : beginningAt(after, nowMs);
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
