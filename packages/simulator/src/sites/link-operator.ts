/** Makes and mends links as the guide says, and repeats each command until it succeeds. */
import { tokenText, type Node, type Reply } from "@kvorum/core";
import { linkedBuckets, type LinkedBucket } from "./buckets.js";
import { until, type Routine } from "../workload/routines.js";
import type { Line } from "./line.js";
import type { LinkedWorld } from "./linked-world.js";
import type { Site } from "./site.js";

const TOKEN_BYTES = 26;

export class LinkOperator {
  readonly #tokens = new Map<Line, string>();

  constructor(
    readonly world: LinkedWorld,
    readonly buckets: readonly string[],
    readonly keepDeletesMs: number,
  ) {}

  *createBuckets(site: Site): Routine {
    yield* until(() => site.settled);
    for (const bucket of this.buckets)
      yield* site.insist((node, reply) => node.setBucketConfig(bucket, linkedBuckets[bucket as LinkedBucket], reply));
  }

  *link(line: Line, merge = false): Routine {
    yield* this.#invite(line);
    yield* line.caller.insist(this.#adding(line, merge));
  }

  /** For sites that have a common past, so that reaped values may return. */
  *linkByMerge(line: Line): Routine {
    yield* this.#merging(line, this.link(line, true));
  }

  /** As `kvorum link wait` on both sides. Returns false if the link has diverged instead. */
  *wait({ caller, host }: Line, mayDiverge = false): Routine<boolean> {
    const sinceMs = caller.nowMs;
    const hasSynced = (site: Site, other: Site): boolean =>
      site
        .viewsOf(other)
        .some(
          ({ state, node, syncedAtMs }) => state === "live" && node.links.nowMs() - syncedAtMs < site.nowMs - sinceMs,
        );
    const hasDiverged = (): boolean =>
      mayDiverge && [...caller.viewsOf(host), ...host.viewsOf(caller)].some(({ state }) => state === "diverged");
    yield* until(() => hasDiverged() || (hasSynced(caller, host) && hasSynced(host, caller)));
    return !hasDiverged();
  }

  *resync(line: Line, at: Site, merge = false): Routine {
    const { name } = at === line.host ? line.caller : line.host;
    this.#note(line, merge ? "resync-merge" : "resync");
    yield* at.insist((node, reply) => node.linkAdmin.resync(name, merge, reply));
  }

  *remove(at: Site, other: Site): Routine {
    yield* at.insist((node, reply) => node.linkAdmin.remove(other.name, reply), "not-found");
  }

  /** Removes one end of the link, and makes it again after `meanwhile`: first without `--merge`, which must not be enough. */
  *remake(line: Line, at: Site, meanwhile: Routine): Routine {
    const { caller, host } = line;
    this.world.ledger.upset.add(line);
    this.#note(line, "remade");
    yield* this.remove(at, at === host ? caller : host);
    yield* meanwhile;
    if (at === host) yield* this.link(line);
    else if (!(yield* caller.insist(this.#adding(line, false), "link-refused")))
      return yield* this.#merging(line, caller.insist(this.#adding(line, true)));
    yield* this.mend(line, at, at === host);
  }

  /** Merges if the link diverges. An old folder that has missed nothing of importance may go on without. */
  *mend(line: Line, at: Site, mustDiverge: boolean): Routine {
    if (yield* this.wait(line, true)) {
      const excuse = !mustDiverge && at.chronicle.hasBegun("rollback") && "rollback-unnoticed";
      if (mustDiverge || excuse)
        this.world.ledger.report("old-data-diverges", `${line.name} has gone on without --merge`, excuse);
      return;
    }
    this.world.ledger.mark("a link diverged");
    // A restored caller can't read its token.
    yield* this.#merging(line, at === line.caller ? at.insist(this.#adding(line, true)) : this.resync(line, at, true));
  }

  *#merging(line: Line, command: Routine<unknown>): Routine {
    const { ledger, timeline } = this.world;
    ledger.merging.add(line);
    yield* command;
    yield* this.wait(line);
    ledger.merging.delete(line);
    ledger.mergedAtMs = timeline.nowMs;
  }

  *#invite(line: Line): Routine {
    const { buckets, keepDeletesMs } = this;
    yield* line.host.insist((node, reply) => {
      const token = tokenText(Uint8Array.from({ length: TOKEN_BYTES }, () => this.world.rng.below(256)));
      this.#tokens.set(line, token);
      node.linkAdmin.invite(line.caller.name, { buckets, ...line.narrowing, token, keepDeletesMs }, reply);
    });
  }

  #adding(line: Line, merge: boolean): (node: Node, reply: Reply<unknown>) => void {
    const token = this.#tokens.get(line) ?? "";
    const order = { to: line.host.name, token, buckets: this.buckets, ...line.narrowing, merge };
    this.#note(line, merge ? "add-merge" : "add");
    return (node, reply) => node.linkAdmin.add(line.host.name, order, reply);
  }

  #note({ caller: { chronicle }, name }: Line, what: string): void {
    chronicle.fault(`link-${what}`, name);
    chronicle.bit(`link-${what}`);
  }
}
