/** Scenarios of tombstones that are removed by proof, and of expiry (known disasters 1, 16, 17 and 20). */
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** Enough time for reaping when nothing delays it: its rounds, and the lifetime of a message. */
const REAPED_MS = 30_000;
const hintsAlone = { hints: true, readRepair: false, antiEntropy: false };
const ALL = { quorum: "all" } as const;

/** The members that keep a hint although they do not own the key. */
function fallbacksWithHints(scene: Scene, key: string): string[] {
  const keepsOne = (name: string): boolean => (scene.world.node(name)?.hints.queue.count ?? 0) > 0;
  return scene.world.names.filter((name) => !scene.owners(key).includes(name) && keepsOne(name));
}

function kill(scene: Scene, watcher: string, names: readonly string[]): void {
  for (const name of names) scene.world.crash(name, "kill");
  scene.until("they seem down", () => names.every((name) => scene.seesDown(watcher, name)));
}

/** The key's owners return and delete it. The member `away` returns when there has been time to reap the tombstone. */
function deleteWithout(scene: Scene, key: string, away: string): void {
  const owners = scene.owners(key);
  const [first = ""] = owners;
  for (const owner of owners) scene.world.start(owner);
  scene.until("the owners are up", () =>
    owners.every((name) => scene.world.isUp(name) && !scene.seesDown(first, name)),
  );
  scene.world.run(REAPED_MS / 3);
  scene.get(first, key, { ...ALL, by: "c3" });
  scene.delete(first, key, { ...ALL, by: "c3", context: "last" });
  scene.world.run(REAPED_MS / 2);
  scene.world.start(away);
  scene.settle();
  scene.get(first, key, { by: "c2" });
}

export const reaping: readonly Scenario[] = [
  {
    name: "zombie: a member that was away with the value finds its tombstone when it returns",
    play: (scene) => {
      scene.put("n1", "k", ALL);
      scene.world.crash("n3", "kill");
      scene.delete("n1", "k", { context: "last" });
      scene.world.run(REAPED_MS);
      scene.world.start("n3");
      scene.settle();
      scene.get("n1", "k", { by: "c2" });
      scene.get("n3", "k", { by: "c2" });
    },
  },
  {
    name: "a hint from before the delete, on a fallback that was down, does not bring the value back",
    shape: { nodes: 5, healers: hintsAlone },
    play: (scene) => {
      const [first = "", , away = ""] = scene.owners("k");
      kill(scene, first, [away]);
      scene.put(first, "k", { ...ALL, sloppy: true });
      const [fallback = ""] = fallbacksWithHints(scene, "k");
      scene.world.crash(fallback, "kill");
      deleteWithout(scene, "k", fallback);
    },
  },
  {
    name: "a coordinator that loses its power knows afterwards which fallback it has sent a state",
    shape: { nodes: 5, healers: { ...hintsAlone, readRepair: true } },
    play: (scene) => {
      const [first = "", , away = ""] = scene.owners("k");
      kill(scene, first, [away]);
      scene.world.slowDisk(first, 50);
      scene.begin("put", first, "k", { sloppy: true });
      scene.until("a fallback has a hint", () => fallbacksWithHints(scene, "k").length > 0);
      scene.world.run(10);
      const [fallback = ""] = fallbacksWithHints(scene, "k");
      scene.world.crash(first, "power");
      scene.world.crash(fallback, "kill");
      scene.world.slowDisk(first, 1);
      deleteWithout(scene, "k", fallback);
    },
  },
  {
    name: "the note of a fallback that is away outlasts that of one which has handed its hint over",
    shape: { nodes: 5, healers: { ...hintsAlone, readRepair: true } },
    play: (scene) => {
      const [first = "", ...others] = scene.owners("k");
      kill(scene, first, others);
      scene.put(first, "k", { ...ALL, sloppy: true });
      const [fallback = ""] = fallbacksWithHints(scene, "k");
      scene.world.crash(fallback, "kill");
      deleteWithout(scene, "k", fallback);
    },
  },
  {
    name: "a value that only the fallback has which coordinated it stays deleted, though no note names that fallback",
    shape: { nodes: 5 },
    play: (scene) => {
      const [first = ""] = scene.owners("k");
      const fallback = scene.world.names.find((name) => !scene.owners("k").includes(name)) ?? "";
      const others = scene.world.names.filter((name) => name !== fallback);
      const heal = scene.world.partition([fallback], others, "both");
      scene.until("it is alone", () => others.every((name) => scene.seesDown(fallback, name)));
      scene.put(fallback, "k", { quorum: 1, sloppy: true });
      scene.delete(first, "k", { ...ALL, context: "last" });
      scene.world.run(REAPED_MS / 2);
      heal();
      scene.settle();
      scene.get(first, "k", { by: "c2" });
    },
  },
  {
    name: "one of eight is down and the others keep hints for it: tombstones of its partitions wait, and all others go",
    shape: { nodes: 8 },
    play: (scene) => {
      kill(scene, "n1", ["n8"]);
      for (let i = 0; i < 16; i++) scene.put(`n${1 + (i % 7)}`, `k${i}`, { sloppy: true });
      scene.demandReapingProgress();
    },
  },
  {
    name: "doomstone: a tombstone that comes back removes nothing that was written after it",
    play: (scene) => {
      scene.put("n1", "k", ALL);
      scene.delete("n1", "k", { ...ALL, context: "last" });
      scene.world.crash("n3", "kill");
      scene.put("n1", "k", { by: "c2" });
      scene.world.run(REAPED_MS);
      scene.world.start("n3");
      scene.settle();
      scene.get("n3", "k", { by: "c3" });
    },
  },
  {
    name: "a key that was reaped and is written again gets new dots",
    play: (scene) => {
      scene.put("n1", "k", ALL);
      scene.delete("n1", "k", { ...ALL, context: "last" });
      scene.untilReaped("k");
      scene.put("n1", "k", { by: "c2" });
      scene.get("n2", "k", { by: "c3" });
    },
  },
  {
    name: "reaping that is interrupted by a power cut or a partition is completed afterwards",
    play: (scene) => {
      for (let i = 0; i < 6; i++) {
        // Let the client notice that its old connections are broken, so that the next request succeeds at once.
        for (const node of ["n1", "n2"]) for (let look = 0; look < 2; look++) scene.get(node, "other");
        const put = scene.put("n1", `k${i}`, ALL);
        const removed = scene.delete("n2", `k${i}`, { ...ALL, context: "last" });
        if (put.outcome !== "done" || removed.outcome !== "done") throw new Error("a request failed without a fault");
        // Interrupt the reaping at a different step each time.
        scene.world.run(100 * i);
        if (i % 2 === 0) scene.restart("n1");
        else scene.world.partition(["n1"], ["n2", "n3"], "both");
        scene.world.run(3_000);
        scene.world.healAll();
        scene.settle();
        scene.world.run(15_000);
      }
      for (let i = 0; i < 6; i++) scene.untilReaped(`k${i}`);
    },
  },
  {
    name: "an expired value does not come back, neither by a hint nor by a repair nor with a member that was down",
    play: (scene) => {
      scene.world.crash("n3", "kill");
      scene.put("n1", "k", { ttlSeconds: 5 });
      scene.put("n1", "stays", {});
      scene.world.run(10_000);
      scene.world.start("n3");
      scene.settle();
      for (const node of ["n1", "n2", "n3"]) scene.get(node, "k", { by: "c2", quorum: "all" });
      scene.untilReaped("k");
    },
  },
];
