/**
 * While this member's disk is full, asks the others whether theirs are full too (I251). A member with a full disk
 * normally reports that it is not ready, so that load balancers send writes elsewhere. But if writes fail everywhere,
 * it stays ready, because otherwise reads and backups would stop as well.
 */
import { IDLE, Signal, sleep, type Task } from "../../base/task.js";
import { majority } from "../../quorum/needed.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import { allNames, askMembers, reachable, type Members } from "./ask-members.js";

export interface RoomWatchOptions extends Members {
  readonly storage: WatchedStorage;
}

const LOOK_MS = 2_000;

export class RoomWatch {
  #isShortEverywhere = false;

  constructor(private readonly options: RoomWatchOptions) {}

  /**
   * Whether this member should report that it is not ready: its disk is full, while enough other members have room to
   * form a write quorum.
   */
  get shouldStepAside(): boolean {
    const { storage } = this.options;
    // A member with a full disk normally stays ready if the other members' disks are full too, so that it can still
    // serve reads. But if its disk had no room even to record that it has started, it does not connect to the others.
    // It then cannot serve reads either, so it reports that it is not ready in any case.
    if (storage.isStartUnrecorded && allNames(this.options).length > 1) return true;
    return storage.isFull && !this.#isShortEverywhere;
  }

  *run(): Task {
    const { environment, storage } = this.options;
    const refused = new Signal();
    storage.onFull = () => refused.wake();
    storage.onRoom = () => environment.log("info", "the disk has space again");
    storage.look();
    for (;;) {
      if (!storage.isFull) yield* refused.wait(IDLE);
      // The store calls `onFull`, which wakes this task, in the middle of refusing a write. Continue from a timer, so
      // that the store can finish that first.
      yield* sleep(environment.clock, 0, IDLE);
      while (storage.isFull) {
        this.#isShortEverywhere = !(yield* this.#haveOthersRoom());
        yield* sleep(environment.clock, LOOK_MS, "room on this member's disk");
        storage.look();
      }
      this.#isShortEverywhere = false;
    }
  }

  *#haveOthersRoom(): Task<boolean> {
    const { self, identity } = this.options.environment;
    const others = reachable(this.options).filter((name) => name !== self);
    const quorum = majority(Math.min(identity.replicas, allNames(this.options).length));
    if (others.length < quorum) return false;
    const replies = yield* askMembers(this.options, others, { kind: "risk" }, LOOK_MS, () => {});
    const withRoom = [...replies.values()].filter(
      (said) => "faults" in said && !said.faults.some(({ kind, isLasting }) => kind === "disk-full" && isLasting),
    );
    return withRoom.length >= quorum;
  }
}
