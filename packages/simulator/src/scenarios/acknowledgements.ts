/**
 * Scenarios of what an answer promises: how many disks and members have the write, and what its context covers (known disasters 6, 11, 25 and 27).
 */
import type { Scenario } from "./scenario.js";

export const acknowledgements: readonly Scenario[] = [
  {
    name: "the power goes at the moment of an acknowledgement, and nothing acknowledged goes with it",
    play: (scene) => {
      scene.at("acknowledged", "n1", () => {
        for (const name of scene.world.names) scene.world.crash(name, "power");
      });
      scene.put("n1", "k");
      for (const name of scene.world.names) scene.world.start(name);
      scene.settle();
      scene.put("n1", "k", { by: "c2" });
      scene.put("n1", "k", { by: "c1", context: "last" });
      scene.get("n2", "k");
    },
  },
  {
    name: "the power goes before a coordinator's own flush, and what it then writes are new versions",
    shape: { flushMs: 20 },
    play: (scene) => {
      scene.put("n1", "k");
      scene.at("merging", "n2", () => scene.world.crash("n1", "power"));
      scene.put("n1", "k", { by: "c2" });
      scene.world.start("n1");
      scene.settle();
      scene.put("n1", "k", { by: "c3" });
      scene.get("n2", "k");
    },
  },
  {
    name: "a coordinator whose memory is full keeps no record of its dots, and uses none of them twice",
    play: (scene) => {
      scene.world.fillMemory("n1", true);
      for (const by of ["c1", "c2"]) scene.put("n1", "k", { by });
      scene.get("n1", "k", { by: "c3" });
      scene.world.fillMemory("n1", false);
      scene.put("n1", "k", { by: "c4" });
      scene.get("n2", "k");
    },
  },
  {
    name: "a replica whose memory is full does not count for a new key",
    play: (scene) => {
      for (const name of ["n2", "n3"]) scene.world.fillMemory(name, true);
      scene.put("n1", "k");
      scene.get("n2", "k", { by: "c2" });
      for (const name of ["n2", "n3"]) scene.world.fillMemory(name, false);
    },
  },
  {
    name: "a coordinator alone is no quorum",
    play: (scene) => {
      scene.world.partition(["n1"], ["n2", "n3"], "both");
      scene.put("n1", "k");
    },
  },
  {
    name: "who writes after its own blind write replaces that one only",
    play: (scene) => {
      scene.put("n1", "k", { by: "c1" });
      scene.put("n1", "k", { by: "c2" });
      scene.put("n1", "k", { by: "c2", context: "last" });
      scene.get("n3", "k");
    },
  },
  {
    name: "two writes that begin at once through two members stand side by side on all",
    play: (scene) => {
      const writes = ["n1", "n2"].map((node, i) => scene.begin("put", node, "k", { by: `c${i + 1}` }));
      scene.until("both writes are answered", () => writes.every((ended) => ended() !== undefined));
      scene.get("n3", "k");
    },
  },
  {
    name: "a write that was acknowledged and is sent again through another node is one version",
    play: (scene) => {
      scene.put("n1", "k", { attempts: 2, again: true });
      scene.get("n3", "k");
    },
  },
  {
    name: "a coordinator freezes in the middle of a put, its client tries elsewhere, and one version stands",
    play: (scene) => {
      scene.at("merging", "n2", () => scene.world.pause("n1", 3_000));
      scene.put("n1", "k", { attempts: 3, timeoutMs: 500 });
      scene.world.run(4_000);
      scene.get("n3", "k");
    },
  },
  {
    name: "an owner replaces a write of which it holds neither dot: the second does not come back after a restart",
    shape: { healers: { hints: false, readRepair: false, antiEntropy: false } },
    play: (scene) => {
      const { world } = scene;
      const kinds = ["store", "stores"] as const;
      const holds = ["n1", "n2"].flatMap((from) => kinds.map((kind) => scene.hold({ from, kind })));
      world.partition(["n1"], ["n2"], "both");
      scene.put("n1", "k", { quorum: "one", attempts: 2, again: true });
      world.crash("n2", "power");
      scene.get("n3", "k", { by: "c2" });
      scene.put("n3", "k", { by: "c2", context: "last" });
      for (const hold of holds) hold.drop();
      scene.restart("n1");
    },
  },
  {
    name: "read repair merges with what was written while it was on its way",
    shape: {
      delayMinMs: 1,
      delayMaxMs: 1.2,
      flushMs: 0.2,
      healers: { hints: false, readRepair: true, antiEntropy: false },
    },
    play: (scene) => {
      scene.putWithout("n3", "n1", "k");
      // n3 is asked in time, but its repair travels slowly, and a write through n3 arrives first.
      scene.world.after(2.5, () => scene.world.storm(["n1"], ["n3"], { delayFactor: 40 }));
      scene.get("n1", "k", { by: "c2", quorum: "all" });
      scene.put("n3", "k", { by: "c3" });
      scene.get("n2", "k", { by: "c3" });
      scene.world.run(500);
      scene.get("n3", "k", { by: "c3" });
    },
  },
];
