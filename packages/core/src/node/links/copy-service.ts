/** Shows and stores this member's copies for a link, a batch at a time. */
import { together } from "../../base/repeat.js";
import type { ArrivalRules } from "../../links/arrival.js";
import type { Storage } from "../../ports/storage.js";
import type { AskCopies, ShownCopy, StoreCopies } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Fence } from "../membership/fence.js";
import type { Placements } from "../membership/placements.js";
import { recordOf } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import { DISK_FULL, NOT_AGREED } from "./feed-service.js";
import type { LinkedBuckets } from "./linked-buckets.js";

export interface CopyServiceOptions {
  readonly storage: Storage;
  readonly placements: Placements;
  readonly fence: Fence;
  readonly replica: Replica;
  readonly states: States;
  readonly arrivalRules: ArrivalRules;
  readonly linked: LinkedBuckets;
}

export const NO_STATE = new Uint8Array();
const MOVED = "knows other owners of the key";
const PROBLEMS = {
  durable: "",
  full: "has a full disk",
  failed: "can't write to its disk",
  refused: "refuses the state",
};
/** Each read may load a large record. */
const READS_AT_ONCE = 16;

export class CopyService {
  constructor(readonly options: CopyServiceOptions) {}

  show(ask: AskCopies, answer: (message: Message) => void): void {
    const { storage, placements, fence, replica, linked } = this.options;
    if (linked.agreedOn(ask) === undefined) return answer(NOT_AGREED);
    const { setbacks } = replica.writer;
    let left = ask.bytesMax;
    const read = (asked: AskCopies["keys"][number], done: (copy: ShownCopy) => void): void => {
      const key = placements.keyOf(asked.id);
      const isOwner = (): boolean => placements.isOwner(key.partition) && fence.serves(key.partition, asked);
      const wasOwner = isOwner();
      replica.read(key, (held) => {
        const { body = NO_STATE, digest = 0n } = recordOf(held) ?? {};
        const isSent = digest !== asked.unless && body.length <= left;
        if (isSent) left -= body.length;
        done({
          status: wasOwner && isOwner() ? held.kind : "unknown",
          digest,
          bytes: body.length,
          body: isSent ? body : NO_STATE,
        });
      });
    };
    const finish = (copies: ShownCopy[]): void => {
      const said = { kind: "link-copies-said", copies } as const;
      if (copies.every(({ bytes }) => bytes === 0)) return answer(said);
      storage.apply({}, (error) =>
        answer(error === undefined && replica.writer.setbacks === setbacks ? said : DISK_FULL),
      );
    };
    together(ask.keys, read, finish, READS_AT_ONCE);
  }

  /** Also the tombstone of a key that is absent here: an older state may be on its way from a third site. */
  store(ask: StoreCopies, from: string, answer: (message: Message) => void): void {
    const { placements, fence, replica, states, linked, arrivalRules } = this.options;
    if (linked.agreedOn(ask) === undefined) return answer(NOT_AGREED);
    const merge = (sent: StoreCopies["states"][number], done: (problem: string) => void): void => {
      const [key, arrived] = [placements.keyOf(sent.id), states.receive(sent.body)];
      if (!fence.admits(key.partition, sent, from)) return done(MOVED);
      if (arrived === undefined) return done(PROBLEMS.refused);
      if (linked.environment.injectedBugs.has("absent-tombstone-dropped") && replica.glance(key) === "absent")
        if (arrived.state.siblings.every(({ deleted }) => deleted)) return done("");
      // Without other owners, the other site's state is all that can heal a damaged record (I662).
      const isComplete = placements.of(key.partition).all.length === 1;
      let problem: string | undefined;
      const end = (status: StoredStatus): void =>
        done(fence.serves(key.partition, sent) ? (problem ? `says that ${problem}` : PROBLEMS[status]) : MOVED);
      replica.merge(key, arrived, isComplete, end, undefined, {
        mayGrow: (held, merged) => (problem = arrivalRules.growthProblem(held, merged)) === undefined,
      });
    };
    together(ask.states, merge, (problems) => answer({ kind: "link-stored", problems }));
  }
}
