/**
 * Reads a changed key for watchers. It reads from a majority of the owners, and makes sure that the result is at least
 * as new as the copies of the members that reported the change (I425). Otherwise a write that is still on its way to
 * the other owners could be missed, and the watcher would get the state before it.
 */
import { fail, ok } from "../../base/failure.js";
import { isRegister, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { compareBallots, NO_BALLOT, type Ballot } from "../../consensus/ballot.js";
import { READ } from "../../consensus/functions.js";
import { readMajority } from "../../quorum/needed.js";
import type { Got, Message } from "../../wire/messages.js";
import type { Notice } from "../../wire/watch-messages.js";
import type { Reply } from "../api/api.js";
import type { Request } from "../api/request.js";
import type { Registers } from "../consensus/registers.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import type { Copy, States } from "../replica/states.js";
import type { Coordinator } from "../requests/coordinator.js";
import type { Intake } from "../requests/intake.js";
import type { ReplicaService } from "../requests/replica-service.js";
import type { Peers } from "../rpc/peers.js";
import type { Heard } from "./mirror.js";

export interface KeyReaderOptions {
  readonly environment: Environment;
  readonly peers: Pick<Peers, "gather">;
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive" | "seemsOf">;
  readonly placements: Pick<Placements, "of" | "keyOf">;
  readonly buckets: Pick<Buckets, "modeOf">;
  readonly states: States;
  readonly deleted: Pick<DeletedBuckets, "copyLeft">;
  readonly registers: Pick<Registers, "run" | "versions">;
  readonly intake: Pick<Intake, "request">;
  readonly coordinator: Pick<Coordinator, "get" | "getLastWritten" | "readState" | "show">;
  readonly replicaService: Pick<ReplicaService, "handle">;
}

export interface KeyRead {
  /** The key's current state, as a GET returns it. Undefined if the key cannot be read now. */
  readonly got: Got | undefined;
  /**
   * The digest of the state that was read. For a register, `version` is set instead. A change notification names a
   * digest or a version too. If the two are equal, this read already shows the notified change, and the key need not be
   * read again.
   */
  readonly digest?: bigint | undefined;
  readonly version?: Ballot | undefined;
  /**
   * Set if too many owners are down for a majority, and then lists their instance IDs. `got` may be out of date in that
   * case.
   */
  readonly awaited?: readonly number[] | undefined;
}

/**
 * When a member reports that a key has changed, the read for watchers also fetches that member's state of the key. This
 * is how long it waits for that state. It need not wait longer, because replication, hinted handoff or repair also
 * brings the state to the key's owners, which then report the change themselves.
 */
const PEEK_MS = 500;

export class KeyReader {
  constructor(readonly options: KeyReaderOptions) {}

  /**
   * Reads a key, so that the result reflects the changes in `named`: each member's newest change notification for the
   * key.
   */
  read(id: Uint8Array, named: readonly Heard[], done: Reply<KeyRead>): void {
    const key = this.options.placements.keyOf(id);
    const awaited = this.#missingOwners(key);
    if (awaited === undefined)
      return isRegister(id)
        ? this.readRegister(
            id,
            named.map(({ notice }) => notice),
            done,
          )
        : this.#state(key, named, false, done);
    // Too few of this key's owners are up for a majority. Do not wait for them, because the watcher's other keys may be
    // readable, and must not be held up by this one. A register cannot be read at all then. Any other key is read from
    // a single replica.
    if (isRegister(id)) return done(ok({ got: undefined, awaited }));
    this.#state(key, named, true, (outcome) => done(ok({ got: outcome.ok ? outcome.value.got : undefined, awaited })));
  }

  #missingOwners({ partition }: KeyId): number[] | undefined {
    const { environment, placements, membership } = this.options;
    const { reads, readsRemoved } = placements.of(partition);
    const down = reads.filter((owner) => owner !== environment.self && membership.seemsOf(owner) === "down");
    if (reads.length - down.length >= readMajority(reads.length, readsRemoved)) return undefined;
    return down.map((owner) => membership.memberTable.instanceOf(owner) ?? 0);
  }

  #state(key: KeyId, named: readonly Heard[], isSloppy: boolean, done: Reply<KeyRead>): void {
    const { environment, coordinator, peers, replicaService } = this.options;
    const request = this.#request(key.id);
    coordinator.readState({ request, r: isSloppy ? "one" : "quorum", sloppy: isSloppy }, (outcome) => {
      if (outcome.ok) {
        const { merged } = outcome.value;
        const read = merged && { body: merged.body.slice(), digest: merged.digest };
        const others = named
          .filter(
            ({ notice: { digest }, mirror }) =>
              digest !== undefined && digest !== read?.digest && this.#seemsAlive(mirror.member),
          )
          .map(({ mirror }) => mirror.member);
        const peek = { kind: "peek", id: key.id } as const;
        const own = (answer: (reply: Message) => void): void => replicaService.handle(peek, answer);
        peers.gather(others, peek, environment.clock.monotonicMs() + PEEK_MS, own, (replies) => {
          const bodies = [...replies.values()].flatMap((reply) => (reply.kind === "fetched" && reply.body) || []);
          const state = this.#merged(key, read, bodies);
          // If a member has reported that the key's value has expired, treat it as expired, even if it has not yet by
          // this node's clock. That member's clock may be slightly ahead, and it will not report the key again.
          const expiredAtMs = Math.max(0, ...named.map(({ notice }) => notice.expiredAtMs ?? 0));
          done(ok({ got: coordinator.show(key, state, outcome.value, expiredAtMs), digest: state?.digest }));
        });
      } else done(outcome);
      request.leave();
    });
  }

  #merged(key: KeyId, read: Copy | undefined, bodies: readonly Uint8Array[]): Copy | undefined {
    const { states, buckets, deleted } = this.options;
    let merged = read;
    for (const body of bodies) {
      if (states.receive(body) === undefined) continue;
      const copy = states.copyOf(key, body.slice());
      merged = merged === undefined ? copy : states.joinCopies(key, merged, copy, buckets.modeOf(key.id));
    }
    return deleted.copyLeft(key, merged);
  }

  /**
   * Reads a register that members have reported as changed (`named`). A member reports a state when
   * it votes for it, so it may have reported a newer version than the read finds, which is not committed yet. A
   * consensus round then settles whether that version takes effect, and the key is read again.
   */
  readRegister(id: Uint8Array, named: readonly Pick<Notice, "version" | "isDeleted">[], done: Reply<KeyRead>): void {
    const { environment, coordinator, registers } = this.options;
    const request = this.#request(id);
    coordinator.get(request, { kind: "get", id, r: undefined, sloppy: false, local: false, hops: 0 }, (outcome) => {
      request.leave();
      if (!outcome.ok) return done(outcome);
      const got = outcome.value;
      const version = got.version === undefined ? undefined : registers.versions.parse(got.version);
      const isAhead = (notice: (typeof named)[number]): boolean =>
        (version !== undefined || notice.isDeleted !== true) &&
        compareBallots(notice.version ?? NO_BALLOT, version ?? NO_BALLOT) > 0;
      if (!named.some(isAhead)) return done(ok({ got, version }));
      const deadlineAtMs = environment.clock.monotonicMs() + limits.requestTimeoutMs;
      registers.run(id, { function: READ, argument: undefined }, deadlineAtMs, (round) => {
        if (!round.ok) return done(round);
        if (round.value.kind === "refused") return done(fail(round.value.failure.code, round.value.failure.detail));
        this.readRegister(id, [], done);
      });
    });
  }

  /**
   * Reads a register for which {@link readRegister} has failed because a wrong clock may have made it expire. That doubt
   * can last for a day. The result is the last write, and an expiry is a later change of its own (I2730).
   */
  readRegisterInDoubt(id: Uint8Array, done: Reply<KeyRead>): void {
    const { coordinator, registers } = this.options;
    const request = this.#request(id);
    coordinator.getLastWritten(request, (outcome) => {
      request.leave();
      if (!outcome.ok) return done(outcome);
      const got = outcome.value;
      done(ok({ got, version: got.version === undefined ? undefined : registers.versions.parse(got.version) }));
    });
  }

  #request(id: Uint8Array): Request {
    return this.options.intake.request(id, { via: "node", timeoutMs: limits.requestTimeoutMs });
  }

  #seemsAlive(member: string): boolean {
    return member === this.options.environment.self || this.options.membership.seemsAlive(member);
  }
}
