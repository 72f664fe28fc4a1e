/** Scenarios in which partitions change owners without some member, which then acts on what it knew before. */
import { COPYING } from "@kvorum/core";
import type { Scenario } from "./scenario.js";

/** Off, because they would bring an owner what it has missed. */
const healers = { hints: false, readRepair: false, antiEntropy: false };

export const outsiders: readonly Scenario[] = [
  {
    name: "while one member is down, a join and a removal go on for all partitions in which it plays no part",
    shape: { nodes: 6 },
    play: (scene) => {
      const { world } = scene;
      const keys = Array.from({ length: 12 }, (_, i) => `k${i}`);
      for (const key of keys) scene.put("n1", key);
      world.crash("n6", "power");
      world.start("n7");
      scene.demandRingProgress();
      world.crash("n2", "power");
      world.remove("n2", "n3");
      scene.until("n2 is removed", () => world.node("n3")?.membership.memberTable.isMember("n2") === false);
      scene.demandRingProgress();
      for (const key of keys) scene.put("n7", key, { by: "c2" });
      world.start("n6");
      scene.until("n6 is up", () => world.isUp("n6"));
      scene.list("n6");
      for (const key of keys) scene.get("n6", key);
    },
  },
  {
    name: "a former owner that has missed the last phase lists nothing for a member that has missed two",
    shape: { nodes: 2, replicas: 1, healers },
    play: (scene) => {
      const { world } = scene;
      const phaseAt = (name: string, key: string): number | undefined =>
        world.node(name)?.placement(world.keyOf("carts", key).partition).phase;
      const keys = Array.from({ length: 40 }, (_, i) => `k${i}`).filter((key) => scene.owners(key).includes("n1"));
      world.start("n3");
      scene.until("n1 begins a change", () => keys.some((key) => phaseAt("n1", key) === 1));
      const key = keys.find((each) => phaseAt("n1", each) === 1) ?? "";
      // A member whose disk is full stays with the assignments that it has.
      world.fillDisk("n3", true);
      scene.until("n2 knows phase 1", () => phaseAt("n2", key) === COPYING);
      world.fillDisk("n2", true);
      world.fillDisk("n3", false);
      scene.until("the change ends", () => phaseAt("n3", key) === 3 && phaseAt("n1", key) === 2);
      world.fillDisk("n1", true);
      scene.put("n3", key);
      scene.list("n2");
      world.healAll();
      if (!scene.list("n2")) throw new Error("n2 does not find the new owner");
    },
  },
  {
    name: "a new instance whose seed has missed a change merges from today's owners, not from former ones",
    shape: { nodes: 4, replicas: 2, healers },
    play: (scene) => {
      const { world } = scene;
      const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
      const before = new Map(keys.map((key) => [key, scene.owners(key)]));
      for (const key of keys) scene.put("n1", key, { quorum: "all" });
      const heals = new Map(["n1", "n2", "n3", "n5"].map((name) => [name, world.partition(["n4"], [name], "both")]));
      world.start("n5");
      const hasMoved = (key: string): boolean =>
        before.get(key)?.some((former) => world.stored(former, "carts", key) === undefined) === true;
      scene.until("a former owner has deleted its copy", () => keys.some(hasMoved));
      const key = keys.find(hasMoved) ?? "";
      const stayed = before.get(key)?.find((name) => world.stored(name, "carts", key) !== undefined) ?? "";
      // Only n4 takes it for down, so only n4 admits the new instance.
      scene.until(`${stayed} seems down to n4`, () => scene.seesDown("n4", stayed));
      world.crash(stayed, "power");
      world.wipe(stayed);
      heals.get(stayed)?.();
      // The new owner would tell it of the change.
      world.partition([stayed], ["n5"], "both");
      world.start(stayed);
      scene.until(`${stayed} is up`, () => world.isUp(stayed));
      world.run(2_000);
      world.healAll();
      scene.settle();
      scene.get(stayed, key, { quorum: 1 });
    },
  },
  {
    name: "a new instance whose disk is full when it has merged its last partition reports that once it has space",
    play: (scene) => {
      const { world } = scene;
      const pages = scene.hold({ to: "n3", kind: "indexed" });
      scene.replace("n3");
      scene.until("n3 merges", () => pages.count > 0);
      world.run(500);
      world.fillDisk("n3", true);
      pages.release();
      scene.until("n3 has merged all", () => world.node("n3")?.cluster().transfers.length === 0);
      world.run(1_000);
    },
  },
  {
    name: "an author that tells only an outsider of a change, and is removed, leaves one assignment for that epoch",
    // So that a message can be cut off after it was sent.
    shape: { nodes: 5, delayMinMs: 3, delayMaxMs: 4 },
    play: (scene) => {
      const { world } = scene;
      const changing = (name: string): number[] =>
        (world.node(name)?.assignments.all() ?? []).flatMap(({ partition, assignment: { phase, from } }) =>
          phase === COPYING && from[0] === "n1" ? partition : [],
        );
      const others = ["n2", "n3", "n4", "n6"];
      scene.put("n1", "k");
      world.partition(["n5"], ["n1", ...others], "both");
      world.start("n6");
      scene.until("n1 begins a change", () => changing("n1").length > 0);
      world.healAll();
      world.partition(["n1", "n5"], others, "both");
      scene.until("n5 knows of it", () => changing("n5").length > 0);
      world.crash("n1", "power");
      world.remove("n1", "n2");
      world.run(5_000);
      world.healAll();
      scene.settle();
      scene.get("n5", "k");
    },
  },
];
