/** Scenarios of anti-entropy and damaged records: what is repaired without being read, and how (known disasters 2, 24, 25, 28 and 32). */
import type { Scenario } from "./scenario.js";

const alone = { hints: false, readRepair: false, antiEntropy: true };

export const repair: readonly Scenario[] = [
  {
    name: "a member receives the writes that it missed, without any read",
    shape: { healers: alone },
    play: (scene) => {
      for (let i = 0; i < 12; i++) scene.putWithout("n3", "n1", `k${i}`);
      scene.putWithout("n1", "n2", "k0");
    },
  },
  {
    name: "an exchange merges its states with what was written while they were in flight",
    shape: { healers: alone, flushMs: 0.2 },
    play: (scene) => {
      scene.putWithout("n3", "n1", "k");
      // The repair of n3 travels slowly, and a write through n3 arrives first.
      scene.world.storm(["n1", "n2"], ["n3"], { delayFactor: 60 });
      for (let i = 0; i < 80; i++) {
        scene.put("n3", "k", { by: "c3", quorum: "one" });
        scene.world.run(50);
      }
    },
  },
  {
    name: "a hash tree that is rebuilt while a write is being flushed counts that write once",
    shape: { flushMs: 300 },
    play: (scene) => {
      // With a quorum, the write could be acknowledged before n1 has flushed it. Then there would be nothing to damage
      // on n1.
      scene.put("n1", "k", { quorum: "all" });
      scene.damage("n1", "k");
      scene.put("n1", "k", { by: "c2", timeoutMs: 3_000 });
      scene.get("n2", "k");
    },
  },
  {
    name: "a damaged record is repaired without another read of its key",
    shape: { healers: { hints: false, readRepair: false, antiEntropy: false } },
    play: (scene) => {
      scene.put("n1", "k");
      scene.damage("n1", "k");
      scene.get("n2", "k", { quorum: "all" });
      scene.until("healed", () => scene.world.node("n1")?.stats().healedRecords === 1);
      scene.get("n1", "k", { quorum: "all", by: "c2" });
    },
  },
  {
    name: "a record that was damaged and repaired begins a new lifetime when it meets its own actor's higher counter",
    shape: { healers: alone },
    play: (scene) => {
      scene.put("n1", "k");
      scene.put("n1", "k", { context: "last" });
      scene.damage("n1", "k");
      scene.world.partition(["n2"], ["n1"], "both");
      scene.put("n1", "k", { by: "c2" });
      scene.world.healAll();
      scene.settle();
      scene.put("n1", "k", { by: "c3" });
      scene.get("n2", "k");
    },
  },
];
