/**
 * Serves an owner's part of a key list that is sorted by hash, as in release 0.2. The sorted index has a different
 * order, so this scans the partition's records instead.
 */
import { compareBytes, startsWith } from "../../../base/bytes.js";
import { isRegister, kindOfId } from "../../../base/key-id.js";
import { ballotIn, expiryIn, hasIntent } from "../../../consensus/register.js";
import { HASH_MAX, type Storage, type StoredRecord } from "../../../ports/storage.js";
import type { LocalRecord } from "../../../replication/record.js";
import { STABLE } from "../../../ring/assignment.js";
import type { Placement } from "../../../ring/placement.js";
import type { Message, MessageOf } from "../../../wire/messages.js";
import type { VotingRights } from "../../consensus/api.js";
import type { Environment } from "../../environment.js";
import type { Fence } from "../../membership/placement/fence.js";
import type { Placements } from "../../membership/placement/placements.js";
import type { DeletedBuckets } from "../../replica/deleted-buckets.js";
import type { Replica } from "../../replica/replica.js";
import type { States } from "../../replica/states.js";

export interface HashListsParts extends Pick<Environment, "clock"> {
  readonly placements: Pick<Placements, "of" | "isOwner" | "isSyncing">;
  readonly fence: Pick<Fence, "serves" | "refusal">;
  readonly replica: Pick<Replica, "scan" | "decode">;
  readonly states: States;
  readonly storage: Pick<Storage, "apply">;
  readonly votingRights: VotingRights;
  readonly deleted: Pick<DeletedBuckets, "remainsOf">;
}

export class HashLists {
  constructor(readonly node: HashListsParts) {}

  handle(request: MessageOf<"list">, answer: (message: Message) => void): void {
    const { fence } = this.node;
    const isServed = (): boolean => fence.serves(request.partition, request);
    if (!isServed()) return answer(fence.refusal(request.partition));
    const keys: MessageOf<"listed">["keys"][number][] = [];
    const nowMs = this.node.clock.wallMs();
    const kind = kindOfId(request.prefix);
    const wantsRegisters = isRegister(request.prefix);
    const placement = this.node.placements.of(request.partition);
    const isTelling = (local: LocalRecord): boolean => !wantsRegisters || isPlainVote(local, placement, nowMs);
    let more = false;
    const take = (record: StoredRecord): boolean => {
      if (!startsWith(record.key, request.prefix) || kindOfId(record.key) !== kind) return true;
      if (keys.length >= request.limit) {
        more = true;
        return false;
      }
      const local = this.node.replica.decode(record);
      const body = local && this.node.deleted.remainsOf(record.key, local.body);
      if (local !== undefined && (local.reaped === true || body === undefined)) return true;
      // A record that is damaged, or whose state cannot be relied on for another reason, is listed with digest 0, which
      // no healthy record has. The coordinator then reads that key individually, to find out whether it has a value.
      const isWhole = local !== undefined && !local.incomplete && body === local.body && isTelling(local);
      const live = isWhole ? this.node.states.liveCount(local.body, nowMs) : 0;
      keys.push({ id: record.key, digest: isWhole ? local.digest : 0n, live });
      return true;
    };
    this.#page(request, take, (damaged) => {
      if (!isServed()) return answer(fence.refusal(request.partition));
      const unknown =
        damaged > 0 ||
        !this.node.placements.isOwner(request.partition) ||
        this.node.placements.isSyncing(request.partition);
      const say = (isSure: boolean): void => answer({ kind: "listed", status: isSure ? "ok" : "unknown", keys, more });
      if (unknown || !wantsRegisters) return say(!unknown);
      // For registers, wait for an fsync before responding. The coordinator counts each listed state as this node's
      // consensus vote, and a vote counts only once it is on disk.
      this.node.storage.apply({}, (error) =>
        say(error === undefined && this.node.votingRights.mayPromise(request.partition)),
      );
    });
  }

  /**
   * Scans a partition's records in the order of their key hashes, for one page of a list of keys. It starts at the
   * request's `fromHash`. Among the keys with exactly that hash, it skips the IDs up to `afterId`, which were on an
   * earlier page.
   */
  #page(from: MessageOf<"list">, take: (record: StoredRecord) => boolean, done: (damaged: number) => void): void {
    this.node.replica.scan(
      from.partition,
      from.fromHash,
      HASH_MAX,
      (record) => {
        const seen =
          record.hash === from.fromHash && from.afterId.length > 0 && compareBytes(record.key, from.afterId) <= 0;
        return seen || take(record);
      },
      ({ damaged }) => done(damaged),
      from.prefix,
    );
  }
}

/**
 * Whether the coordinator of a list of keys may rely on this replica's record of a register. If a majority of the
 * owners reports the same such record, the coordinator knows whether the key has a value, and needs no separate read of
 * that key (I359).
 *
 * As in a read, this replica must have stored the state by voting for it, in the partition's current epoch, and not
 * merely received it through repair. The state must also have no intent and no expired value.
 */
function isPlainVote({ body, voted }: LocalRecord, { epoch, phase }: Placement, nowMs: number): boolean {
  if (voted !== true || phase !== STABLE || ballotIn(body).epoch !== epoch || hasIntent(body)) return false;
  return (expiryIn(body) ?? Infinity) > nowMs;
}
