/** Scenarios of members that join, leave and come back (known disasters 15, 21 and 23). */
import { STABLE } from "@kvorum/core";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** Writes keys that n1 and n2 acknowledge while n3 is down. */
function putKeysWithoutN3(scene: Scene): readonly string[] {
  const keys = Array.from({ length: 12 }, (_, i) => `k${i}`);
  scene.world.crash("n3", "kill");
  for (const key of keys) scene.put("n1", key);
  scene.world.start("n3");
  scene.settle();
  return keys;
}

const noHealers = { hints: false, readRepair: false, antiEntropy: false };

/** Writes keys that only n3, n4 and n5 have, and then loses n4 and n5. */
function putKeysAndLoseTwo(scene: Scene): readonly string[] {
  const { world } = scene;
  const keys = Array.from({ length: 4 }, (_, i) => `k${i}`);
  for (const name of ["n1", "n2"]) world.crash(name, "kill");
  for (const key of keys) scene.put("n3", key);
  for (const name of ["n1", "n2"]) world.start(name);
  scene.settle();
  for (const name of ["n4", "n5"]) world.crash(name, "power");
  return keys;
}

export const rings: readonly Scenario[] = [
  {
    name: "after two of five owners were removed, any two of the others have a write that was on three",
    shape: { nodes: 5, replicas: 5, healers: noHealers },
    play: (scene) => {
      const keys = putKeysAndLoseTwo(scene);
      for (const name of ["n4", "n5"]) scene.world.remove(name, "n1");
      scene.settle();
      scene.world.crash("n3", "kill");
      for (const key of keys) {
        if (scene.get("n1", key).outcome !== "done") throw new Error("two of three owners make no quorum");
      }
    },
  },
  {
    name: "until the remaining owners have merged, a read needs as many of them as before the removals",
    shape: { nodes: 5, replicas: 5, healers: noHealers },
    play: (scene) => {
      const keys = putKeysAndLoseTwo(scene);
      scene.world.crash("n3", "kill");
      for (const name of ["n4", "n5"]) scene.world.remove(name, "n1");
      scene.until("both are removed", () => scene.world.node("n1")?.membership.memberTable.members().length === 3);
      for (const key of keys) scene.get("n1", key);
    },
  },
  {
    name: "a new owner is read only after it has merged the data of every old owner, and then replaces the one that left",
    // Off, because they would bring a new owner what its transfer has missed.
    shape: { healers: { hints: false, readRepair: false, antiEntropy: false } },
    play: (scene) => {
      const keys = putKeysWithoutN3(scene);
      // So would the former owners, before they delete their copies.
      const questions = scene.hold({ kind: "verify" });
      for (const name of ["n4", "n5"]) {
        scene.world.start(name);
        scene.settle();
      }
      // The key may have new owners now. Any two of them must have what n1 and n2 acknowledged.
      for (const down of ["n1", "n2"]) {
        scene.world.crash(down, "kill");
        for (const key of keys) for (const name of ["n3", "n4", "n5"]) scene.get(name, key);
        scene.world.start(down);
        scene.settle();
      }
      questions.drop();
    },
  },
  {
    name: "a member that was removed while it was cut off stays removed when it returns",
    shape: { nodes: 4 },
    play: (scene) => {
      scene.put("n1", "k");
      const heal = scene.world.partition(["n4"], ["n1", "n2", "n3"], "both");
      scene.until("n4 seems down", () => ["n1", "n2", "n3"].every((name) => scene.seesDown(name, "n4")));
      scene.world.remove("n4", "n1");
      scene.settle();
      heal();
      scene.world.run(10_000);
      scene.put("n1", "k", { context: "last" });
    },
  },
  {
    name: "a member that was removed while it was paused finds no quorum among the old owners",
    shape: { nodes: 4, healers: { hints: false, readRepair: false, antiEntropy: false } },
    play: (scene) => {
      const { world } = scene;
      const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
      const key = keys.find((each) => ["n1", "n2", "n4"].every((name) => scene.owners(each).includes(name))) ?? "k";
      scene.put("n1", key, { quorum: "all" });
      // Connect the client first, so that its next request is the first thing that n4 processes when it wakes up.
      scene.get("n4", key, { by: "c3" });
      world.pause("n4", 10_000);
      world.partition(["n4"], ["n1", "n3"], "both");
      world.remove("n4", "n1");
      const goesWithout = (name: string): boolean => {
        const { phase, all } = world.node(name)?.placement(world.keyOf("carts", key).partition) ?? {
          phase: 0,
          all: [],
        };
        return phase === STABLE && all.includes("n3") && !all.includes("n4");
      };
      scene.until("the others go on without n4", () => ["n1", "n2", "n3"].every(goesWithout));
      // n2 misses a write that today's owners acknowledge. According to n4's old ring, n2 and n4 are a quorum.
      world.partition(["n1"], ["n2"], "both");
      scene.put("n1", key, { by: "c2" });
      // A slow disk delays n4's reaction to its removal, because it stores that news before acting on it.
      world.slowDisk("n4", 1_000);
      const read = scene.begin("get", "n4", key, { by: "c3" });
      world.run(5);
      world.member("n4").process?.resume();
      scene.until("an answer of n4", () => read() !== undefined);
      world.crash("n4", "kill");
    },
  },
  {
    name: "a write with two dots was replaced twice: its second dot, which reaches only a new owner, does not bring it back",
    shape: { nodes: 2, replicas: 1 },
    play: (scene) => {
      const keys = Array.from({ length: 16 }, (_, i) => `k${i}`).filter((key) => scene.owners(key)[0] === "n2");
      // n1 forwards each write, hears nothing, and coordinates it again as a fallback.
      const kinds = ["fetch", "digest", "find-receipts", "store"] as const;
      const holds = [
        scene.hold({ to: "n1", kind: "put-done" }),
        ...kinds.map((kind) => scene.hold({ from: "n1", kind })),
      ];
      for (const key of keys) scene.put("n1", key, { sloppy: true, timeoutMs: 3_000 });
      for (const key of [...keys, ...keys]) {
        scene.get("n2", key, { by: "c2" });
        scene.put("n2", key, { by: "c2", context: "last", attempts: 2 });
      }
      scene.world.start("n3");
      scene.until("n3 is up", () => scene.world.isUp("n3"));
      scene.settle();
      for (const hold of holds) hold.drop();
    },
  },
  {
    name: "two members that join at once end up in one ring and find all data",
    play: (scene) => {
      for (let i = 0; i < 20; i++) scene.put("n1", `k${i}`);
      scene.world.start("n4");
      scene.world.start("n5");
      scene.settle();
      for (let i = 0; i < 20; i++) scene.get("n5", `k${i}`);
    },
  },
  {
    name: "a member that loses its disk and joins again, through members that missed its first join, gets its place",
    play: (scene) => {
      const { world } = scene;
      scene.put("n1", "k", { quorum: "all" });
      for (const name of ["n2", "n3"]) world.crash(name, "kill");
      world.start("n4");
      scene.until("n1 has admitted n4", () => world.isUp("n4"));
      for (const name of ["n1", "n4"]) world.crash(name, "power");
      world.wipe("n4");
      for (const name of ["n2", "n3", "n4"]) world.start(name);
      scene.until("another member has admitted n4", () => world.isUp("n4"));
      world.start("n1");
      scene.settle();
      scene.get("n4", "k");
    },
  },
  {
    name: "a member whose clock is behind admits a new member with a stamp after the last event",
    play: (scene) => {
      scene.put("n1", "k");
      scene.world.skew("n1", -55_000);
      scene.restart("n1");
      scene.world.skew("n1", -25_000);
      scene.restart("n1");
      scene.settle();
      scene.replace("n3");
      scene.settle();
      scene.get("n3", "k");
    },
  },
  {
    name: "a member that loses its disk while it is leaving is replaced like any other",
    shape: { nodes: 4 },
    play: (scene) => {
      for (let i = 0; i < 10; i++) scene.put("n1", `k${i}`);
      // With n3 down, n2 cannot hand its data over, so its departure stays open.
      scene.world.crash("n3", "kill");
      scene.world.leave("n2", "n1");
      scene.world.run(500);
      scene.replace("n2");
      scene.world.start("n3");
      scene.until("n2 is up", () => scene.world.isUp("n2"));
      for (let i = 0; i < 10; i++) scene.get("n4", `k${i}`);
    },
  },
  {
    name: "a member whose disk is full keeps the old ring until it can store the new one",
    play: (scene) => {
      scene.world.fillDisk("n3", true);
      scene.world.start("n4");
      scene.world.run(3_000);
      scene.world.fillDisk("n3", false);
      scene.settle();
      scene.restart("n3");
    },
  },
  {
    name: "members that were cut off adopt the ring that the others have made",
    play: (scene) => {
      scene.put("n1", "k");
      const heal = scene.world.partition(["n3"], ["n1", "n2", "n4"], "both");
      scene.world.start("n4");
      scene.world.run(3_000);
      scene.restart("n3");
      heal();
      scene.settle();
      scene.get("n4", "k");
    },
  },
];
