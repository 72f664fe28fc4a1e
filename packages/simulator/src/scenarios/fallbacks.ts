/** Scenarios in which a key changes owners during a write, so that owners become fallbacks and fallbacks owners. Only hints heal here. */
import { STABLE, SWITCHING, type Node } from "@kvorum/core";
import type { Operation } from "../history.js";
import type { Hold } from "../world/hold.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const healers = { hints: true, readRepair: false, antiEntropy: false };
const KEYS = Array.from({ length: 40 }, (_, i) => `k${i}`);
/** Long enough for a change of owners. */
const PATIENT = { timeoutMs: 20_000 };

/** The owners of the key, as far as this member knows. */
function placementAt(
  scene: Scene,
  name: string,
  key: string,
): Pick<ReturnType<Node["placement"]>, "phase" | "all" | "writes"> {
  const { partition } = scene.world.keyOf("carts", key);
  return scene.world.node(name)?.placement(partition) ?? { phase: STABLE, all: [], writes: [] };
}

function answerOf(scene: Scene, ended: () => Operation | undefined): Operation {
  scene.until("the write is answered", () => ended() !== undefined);
  return ended() as Operation;
}

interface Change {
  readonly key: string;
  /** The owner that the joiner replaces. */
  readonly former: string;
  readonly staying: readonly string[];
  /** Keeps the change from ending. */
  readonly pause: Hold;
}

/** Lets a member join, and pauses the change of a key when its old and new owners all read from the new ones, but write to both. */
function joinUntilPhase2(scene: Scene, joiner: string): Change {
  const { world } = scene;
  const isInPhase2 = (key: string): boolean => {
    const { all } = placementAt(scene, joiner, key);
    return all.length > 0 && all.every((name) => placementAt(scene, name, key).phase === SWITCHING);
  };
  world.start(joiner);
  scene.until("a key is in phase 2", () => KEYS.some(isInPhase2));
  const pause = scene.hold({ kind: "owners-seen" });
  const key = KEYS.find(isInPhase2) as string;
  const [from = [], to = []] = placementAt(scene, joiner, key).writes;
  const former = from.find((name) => !to.includes(name)) as string;
  return { key, former, staying: from.filter((name) => name !== former), pause };
}

/**
 * An owner stores a write that needs all three disks, loses the key, and deletes its copy. The new owner has no space, so
 * the former one is asked to be its fallback, but gets nothing. `isLate`: its reply as an owner arrives only after that.
 */
function askFormerOwnerAsFallback(scene: Scene, isLate: boolean): void {
  const { key, former, staying, pause } = joinUntilPhase2(scene, "n4");
  const [coordinator = ""] = staying;
  const copy = scene.hold({ from: coordinator, to: "n4", kind: "store" });
  const reply = scene.hold({ from: former, to: coordinator, kind: "stored" });
  const sweep = scene.hold({ from: former, kind: "verify" });
  const hint = scene.hold({ to: former, kind: "store-hint" });
  const write = scene.begin("put", coordinator, key, { quorum: "all", sloppy: true, timeoutMs: 2_000 });
  scene.until("the former owner has stored the write", () => reply.count > 0);
  if (!isLate) reply.release();
  pause.release();
  scene.until("the change ends", () =>
    [...staying, "n4"].every((name) => placementAt(scene, name, key).phase === STABLE),
  );
  scene.world.fillDisk("n4", true);
  // This read tells the former owner that, sooner than gossip would.
  scene.get(former, key, { by: "c2" });
  sweep.release();
  scene.until("it has deleted its copy", () => scene.world.flushed(former, "carts", key) === undefined);
  if (hint.count > 0) throw new Error("the write has asked for a fallback before it knew of the change");
  copy.release();
  scene.until("it is asked to be a fallback", () => hint.count > 0);
  reply.release();
  answerOf(scene, write);
}

export const fallbacks: readonly Scenario[] = [
  {
    name: "a write that learns of a new owner which it cannot call is refused once",
    shape: { nodes: 4, healers, fastPath: false, queueBytesMax: 2_048 },
    play: (scene) => {
      const { world } = scene;
      const [coordinator = "", stays = "", former = ""] = scene.owners("k");
      const next = world.names.find((name) => !scene.owners("k").includes(name)) as string;
      scene.put(coordinator, "k", { quorum: "all" });
      const copy = scene.hold({ from: coordinator, to: former, kind: "store" });
      const write = scene.begin("put", coordinator, "k", { quorum: "all", ...PATIENT });
      scene.until("the write is sent", () => copy.count > 0);
      copy.close();
      // The leaver cannot get rid of its copy, so it stays up.
      scene.hold({ from: former, kind: "verify" });
      world.leave(former, stays);
      scene.until("the key has moved", () => !scene.owners("k").includes(former));
      // These fill the queue to the new owner, so that the next call to it fails at once.
      world.clog([coordinator], [next]);
      for (const key of KEYS) scene.put(coordinator, key, { by: "c2", quorum: 1 });
      // The former owner's refusal is the last reply. The write turns to the new owner, and has failed before that call returns.
      copy.release();
      if (answerOf(scene, write).failure !== "overloaded") throw new Error("the call to the new owner has not failed");
    },
  },
  {
    name: "a member is no fallback for an owner whose join it has not heard of",
    shape: { nodes: 2, replicas: 1, healers },
    play: (scene) => {
      const { world } = scene;
      const keys = KEYS.filter((key) => scene.owners(key).includes("n2"));
      const hasMoved = (key: string): boolean => placementAt(scene, "n2", key).all.join() === "n3";
      for (const kind of ["gossip", "owners", "owners-sync"] as const) scene.hold({ to: "n1", kind });
      world.partition(["n1"], ["n3"], "both");
      world.start("n3");
      scene.until("a key has moved", () => keys.some(hasMoved));
      const key = keys.find(hasMoved) as string;
      // The former owner refuses this read, and so tells n1 the assignment, but not the join.
      scene.get("n1", key);
      scene.until("n1 knows the new owner", () => placementAt(scene, "n1", key).all.includes("n3"));
      const isAcknowledged = scene.put("n1", key, { sloppy: true }).outcome === "done";
      if (isAcknowledged && world.node("n1")?.hints.queue.count === 0)
        scene.report("hints-drain", "n1 has counted its copy as a fallback's, but keeps no hint to deliver it");
    },
  },
  {
    name: "a write that needs a fallback among the new owners only says so in its answer",
    shape: { nodes: 4, healers },
    play: (scene) => {
      const { world } = scene;
      const { key, staying, pause } = joinUntilPhase2(scene, "n5");
      const [coordinator = "", lacking = ""] = staying;
      // Two old owners get the write. Of the new ones, only the coordinator does, and a fallback for n5.
      scene.hold({ to: lacking, kind: "store" });
      world.crash("n5", "kill");
      if (scene.put(coordinator, key, { sloppy: true }).outcome !== "done") throw new Error("the write has failed");
      scene.hold({ to: "n5", kind: "store" });
      world.start("n5");
      pause.release();
      scene.until("the change ends", () => placementAt(scene, lacking, key).phase === STABLE);
      // This read misses the write, which is stale unless the answer has counted the fallback.
      world.partition([coordinator], [lacking], "both");
      if (scene.get(lacking, key, { by: "c2" }).outcome !== "done") throw new Error("the read has failed");
    },
  },
  {
    name: "a coordinator that loses the key before it applies a strict write does not count its own copy",
    shape: { healers },
    play: (scene) => {
      const { key, former, pause } = joinUntilPhase2(scene, "n4");
      // A write with a condition reads first.
      const reads = (["fetch", "digest"] as const).map((kind) => scene.hold({ from: former, kind }));
      const write = scene.begin("put", former, key, { ifAbsent: true });
      scene.until("the write reads", () => reads.some(({ count }) => count > 0));
      pause.release();
      scene.until("its coordinator is no owner", () => !scene.owners(key).includes(former));
      // It keeps its copy for the first owner, and only the last one gets the write.
      const copies = scene
        .owners(key)
        .slice(0, 2)
        .map((to) => scene.hold({ to, kind: "store" }));
      for (const hold of reads) hold.release();
      scene.until("it sends the write", () => copies.every(({ count }) => count > 0));
      answerOf(scene, write);
    },
  },
  {
    name: "what a former owner has confirmed does not count when it is asked to be a fallback",
    shape: { healers },
    play: (scene) => askFormerOwnerAsFallback(scene, false),
  },
  {
    name: "a former owner's late reply does not count as that of the fallback that it is now",
    shape: { healers },
    play: (scene) => askFormerOwnerAsFallback(scene, true),
  },
  {
    name: "a call to a fallback that becomes an owner ends, and leaves no state in flight",
    shape: { nodes: 4, healers },
    play: (scene) => {
      const [coordinator = "", leaver = "", other = ""] = scene.owners("k");
      const copies = (["store", "stores"] as const).map((kind) => scene.hold({ from: coordinator, kind }));
      const hint = scene.hold({ kind: "store-hint" });
      const write = scene.begin("put", coordinator, "k", { quorum: "all", sloppy: true, ...PATIENT });
      scene.until("a fallback is asked", () => hint.count > 0);
      hint.drop();
      scene.world.leave(leaver, leaver);
      scene.until("the fallback is an owner", () => !placementAt(scene, other, "k").all.includes(leaver));
      for (const hold of copies) hold.release();
      answerOf(scene, write);
    },
  },
  {
    name: "a member that has recorded its own removal takes no hint any more",
    shape: { nodes: 4, healers },
    play: (scene) => {
      const { world } = scene;
      const [coordinator = ""] = scene.owners("k");
      const leaver = world.names.find((name) => !scene.owners("k").includes(name)) as string;
      for (const kind of ["store", "stores"] as const) scene.hold({ from: coordinator, kind });
      const hint = scene.hold({ to: leaver, kind: "store-hint" });
      const write = scene.begin("put", coordinator, "k", { sloppy: true, ...PATIENT });
      scene.until("the fallback is asked", () => hint.count > 0);
      world.leave(leaver, leaver);
      scene.until("it is removed", () => world.node(leaver)?.membership.memberTable.isMember(leaver) === false);
      hint.release();
      // It is gone before it can deliver anything.
      scene.hold({ from: leaver, kind: "store" });
      scene.until("it has left", () => !world.standing.includes(leaver));
      answerOf(scene, write);
    },
  },
];
