/** Scenarios in which members could disagree for ever on who is up. */
import type { Scenario } from "./scenario.js";

/** Flushes then take far longer than any scenario's next step. */
const HANGS = 20_000;

export const liveness: readonly Scenario[] = [
  {
    name: "a disk that hung for a moment is trusted again, also by a member that was slow to store the news",
    play: (scene) => {
      const { world } = scene;
      const seems = (by: string): string | undefined => world.node(by)?.membership.seemsOf("n3");
      // n1 learns in one message that n3's disk hangs, and of a setting that it must store first.
      world.crash("n1", "kill");
      world.node("n2")?.setBucketConfig("other", { conflicts: "lww" }, () => {});
      world.run(1_000);
      world.slowDisk("n3", HANGS / 4);
      scene.put("n2", "k");
      scene.until("n3 is suspected", () => seems("n2") === "suspect");
      scene.at("up", "n1", () => world.slowDisk("n1", HANGS));
      world.start("n1");
      world.slowDisk("n3", 1);
      scene.until("n3 is trusted again", () => seems("n2") === "up");
      world.slowDisk("n1", 1);
      world.run(2 * HANGS);
    },
  },
];
