/**
 * Keeps the retries of patches and transactions from returning a purged value (I2900). A strongly consistent key has no
 * history, but the response to a write is stored for its retries, in the key's receipts, the replicas' journals or a
 * transaction's record. A purge cannot find all of those. So it leaves a marker, an ordinary register that outlives
 * them, and a retry whose stored response has an earlier value looks for that marker first.
 */
import { ok } from "../../base/failure.js";
import { idOf, namesOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { compareBallots, type Ballot } from "../../consensus/ballot.js";
import { WRITE } from "../../consensus/functions.js";
import type { PurgeScope } from "../../versions/operation.js";
import type { Reply } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { RegisterAccess } from "./api.js";

/** A transaction's record is kept from its end on, which may be well after its reads. */
const MARKER_LIFE_MS = 2 * limits.receiptLifeMs;

export class RecentPurges {
  constructor(
    readonly registers: RegisterAccess,
    readonly environment: Pick<Environment, "primitives" | "clock">,
  ) {}

  /** Stores the marker of a purge. It comes before the delete, so that no retry sees the one without the other. */
  mark(id: Uint8Array, scope: PurgeScope, deadlineAtMs: number, done: Reply<unknown>): void {
    const expiresAtMs = Math.ceil(this.environment.clock.wallMs()) + MARKER_LIFE_MS;
    const value = { bytes: new Uint8Array(), contentType: "", expiresAtMs, writer: undefined };
    const argument = { condition: { match: undefined, noneMatch: undefined }, value };
    this.registers.run(this.#markerOf(id, scope), { function: WRITE, argument }, deadlineAtMs, (outcome) => {
      const failure = outcome.ok ? outcome.value.kind === "refused" && outcome.value.failure : outcome.failure;
      done(failure ? { ok: false, failure: { ...failure, effect: "none" } } : outcome);
    });
  }

  /**
   * Whether this version of a key may have been purged. The key's current value has not. The purge of a prefix follows
   * those of its keys, and so adds only the keys that were deleted before.
   */
  mayHaveErased(id: Uint8Array, version: Ballot, deadlineAtMs: number, done: Reply<boolean>): void {
    const isMarked = (scope: PurgeScope, reply: Reply<boolean>): void =>
      this.registers.read(this.#markerOf(id, scope), deadlineAtMs, (read) =>
        reply(read.ok ? ok(read.value.content.value !== undefined) : read),
      );
    this.registers.read(id, deadlineAtMs, (read) => {
      if (!read.ok) return done(read);
      const { content } = read.value;
      if (compareBallots(content.version, version) === 0) return done(ok(false));
      isMarked("key", (marked) =>
        marked.ok && !marked.value && content.value === undefined ? isMarked("prefix", done) : done(marked),
      );
    });
  }

  /** A key's marker has only its hash, because names may be personal data too. All prefixes of a bucket share one. */
  #markerOf(id: Uint8Array, scope: PurgeScope): Uint8Array {
    const { primitives } = this.environment;
    const name = scope === "key" ? primitives.hash64(id).toString(16) : namesOf(primitives, id).bucket;
    return idOf(primitives, SYSTEM_BUCKET, `purged-${scope}/${name}`, "consistent");
  }
}
