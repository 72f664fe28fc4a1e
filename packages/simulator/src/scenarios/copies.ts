/** Scenarios in which a member wants to delete a copy that is still needed (I614 to I616). Only hints heal here. */
import type { Hold } from "../world/hold.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const four = { nodes: 4, healers: { hints: true, readRepair: false, antiEntropy: false } };

interface TwoCopies {
  readonly owner: string;
  readonly fallback: string;
  /** The owners without the write. */
  readonly others: readonly string[];
  /** Keeps the fallback from delivering its hint. */
  readonly delivery: Hold;
}

/** Writes `k` to one owner and one fallback. The owner restarts before it has stored a hint of its own. */
function putOnOwnerAndFallback(scene: Scene): TwoCopies {
  const [owner = "", ...others] = scene.owners("k");
  const fallback = scene.world.names.find((name) => !scene.owners("k").includes(name)) as string;
  const delivery = scene.hold({ from: fallback, kind: "store" });
  const copies = (["store", "stores"] as const).map((kind) => scene.hold({ from: owner, kind }));
  if (scene.put(owner, "k", { sloppy: true }).fallbacks !== 1) throw new Error("no fallback has completed the write");
  scene.restart(owner);
  for (const hold of copies) hold.drop();
  scene.settle();
  return { owner, fallback, others, delivery };
}

/** Lets all owners of a key leave, and damages the copies of all new ones before these are asked about them. */
function moveAndDamage(scene: Scene, keys: Pick<Scene, "owners" | "damage">): void {
  const old = keys.owners("k");
  const questions = scene.hold({ kind: "verify" });
  for (const name of old) scene.world.leave(name, name);
  scene.until("the key has moved", () => !keys.owners("k").some((name) => old.includes(name)));
  scene.world.run(1_000);
  for (const name of keys.owners("k")) keys.damage(name, "k");
  questions.release();
  scene.settle();
}

export const copies: readonly Scenario[] = [
  {
    name: "a fallback replaces the owner that has a write's other copy, and then loses its disk",
    shape: four,
    play: (scene) => {
      const { owner, fallback, delivery } = putOnOwnerAndFallback(scene);
      const offers = scene.hold({ from: owner, kind: "store" });
      scene.world.leave(owner, owner);
      scene.until("the fallback is an owner", () => !scene.owners("k").includes(owner));
      scene.world.run(3_000);
      scene.replace(fallback);
      for (const hold of [offers, delivery]) hold.drop();
    },
  },
  {
    name: "an old hint goes to the owner that has the write's other copy, which then loses its disk",
    shape: { ...four, hintRedirectAfterMs: 2_000 },
    play: (scene) => {
      const { owner, fallback, others, delivery } = putOnOwnerAndFallback(scene);
      for (const name of others) scene.world.crash(name, "kill");
      delivery.drop();
      scene.until("the hint has ended", () => scene.world.node(fallback)?.hints.queue.count === 0);
      scene.world.run(1_000);
      // No hint reminds the fallback of its copy.
      scene.restart(fallback);
      scene.replace(owner);
    },
  },
  {
    name: "a transferred record is damaged on all new owners, which still have it in their caches",
    shape: { ...four, replicas: 2, engine: "log", logSizes: { cacheBytes: 8 * 1024 } },
    play: (scene) => {
      scene.put("n1", "k");
      moveAndDamage(scene, scene);
      // These push the record out of the caches.
      for (let i = 0; i < 80; i++) scene.put(scene.owners("k")[0] as string, `other-${i}`);
    },
  },
  {
    name: "a transferred register is damaged on all new owners",
    shape: { ...four, replicas: 2 },
    play: (scene) => {
      const { registers } = scene;
      registers.put("n1", "k");
      moveAndDamage(scene, registers);
      scene.world.run(30_000);
      registers.get(registers.owners("k")[0] as string, "k");
    },
  },
  {
    name: "a former owner offers its copy long after the key was deleted: the value stays deleted, and the tombstone is reaped",
    shape: four,
    play: (scene) => {
      const [former = "", stays = ""] = scene.owners("k");
      scene.put(stays, "k", { quorum: "all" });
      const questions = scene.hold({ kind: "verify" });
      scene.world.leave(former, former);
      scene.until("the key has moved", () => questions.count > 0);
      scene.delete(stays, "k", { context: "last", quorum: "all" });
      scene.world.run(10_000);
      questions.drop();
      scene.settle();
      if (scene.shown(scene.get(stays, "k")).length === 0) scene.untilReaped("k");
    },
  },
];
