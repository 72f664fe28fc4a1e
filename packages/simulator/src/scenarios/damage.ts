/** Scenarios of damaged records that no client reads. */
import { limits } from "@kvorum/core";
import type { Scenario } from "./scenario.js";

export const damage: readonly Scenario[] = [
  {
    name: "a damaged record that only a transfer has met is repaired",
    // The log leaves a damaged record out of a scan, and names it only in the scan's result.
    shape: { engine: "log", healers: { hints: false, readRepair: false, antiEntropy: false } },
    play: (scene) => {
      const { world } = scene;
      scene.put("n1", "k", { quorum: "all" });
      scene.damage("n1", "k");
      // While n3 does not send the key, a new n2 has to fetch it from n1.
      const fromSound = scene.hold({ from: "n3", kind: "pulled" });
      const fromDamaged = scene.hold({ from: "n1", kind: "pulled" });
      scene.replace("n2");
      scene.until("n1 has scanned for the key", () => fromDamaged.count > 0);
      for (const held of [fromDamaged, fromSound]) held.release();
      const isRepaired = (): boolean => world.node("n1")?.stats().healedRecords === 1;
      scene.until("n1 repairs it before its scrub begins", () => isRepaired() && world.nowMs < limits.scrubDelayMs);
    },
  },
];
