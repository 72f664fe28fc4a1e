/** Two documents that clients share during the faults, and one that they contend for after the healing. */
import type { Rng } from "@kvorum/core";
import { createBucket } from "../../workload/create-bucket.js";
import { PATCHED as bucket } from "../../world/world.js";
import { NamedWrites } from "../keys/named-writes.js";
import { type RetryingWorkload, sleep, type Stage, Unanswered } from "../stage.js";
import { RULES, SharedList } from "./shared-list.js";

const CONTENDERS = 4;
/** Members need some seconds to notice that connections work again. Until then, they may pass an owner over. */
const PAUSES_MS = [0, 3_000, 10_000, 30_000];
/** The faults after which a member may take a living owner for silent. A stop, a start, a join and a leave are none of them (I912). */
const SILENCING = ["partition", "clog", "storm", "pause", "slow", "slow-disk", "kill", "power"];

/** `isLax`: one copy is enough, so both sides of a split go on. */
export function documents(stage: Stage, isLax: boolean): RetryingWorkload {
  const writes = new NamedWrites(stage);
  const lists = [
    new SharedList(writes, { bucket, key: "list-1", sloppy: isLax }),
    new SharedList(writes, { bucket, key: "list-2", ...(isLax && { quorum: "one", sloppy: true }) }),
  ];
  return {
    get acknowledged() {
      return writes.all.filter(({ outcome }) => outcome === "done").length;
    },
    async prepare() {
      if (!createBucket(stage.world, bucket, { merge: RULES })) throw new Unanswered("the bucket could not be created");
    },
    step: (rng) => rng.pick(lists).step(rng),
    async judge(rng) {
      await Promise.all(lists.map((list) => list.judge(rng)));
      await contend(writes, rng);
    },
  };
}

/** Without faults, updates at once through any members make no sibling, and a count without a rule is exact (I621). */
async function contend(writes: NamedWrites, rng: Rng): Promise<void> {
  for (const pauseMs of PAUSES_MS) {
    await sleep(writes.stage.world, pauseMs);
    const shared = new SharedList(writes, { bucket, key: `calm-${pauseMs}` });
    const update = (): Promise<void> => shared.update(rng, (write) => writes.attempt(write, writes.anyMember(rng)));
    await Promise.all(Array.from({ length: CONTENDERS }, update));
    const { list, versions } = await shared.readAll(rng);
    if (list.n === CONTENDERS && versions.length === 1) return;
    const what = `${CONTENDERS} updates have counted ${list.n}, in ${versions.length} versions`;
    const wasSilenced = SILENCING.some((fault) => writes.stage.world.chronicle.hasBegun(fault));
    writes.stage.report("updates-rebase", what, wasSilenced && pauseMs !== PAUSES_MS.at(-1) && "updates-at-two-owners");
  }
}
