/** Sites that go back to old data, and links that are made again (I649, I659). */
import { backUp, goBack } from "../backups.js";
import { sleep, type Routine } from "../../workload/routines.js";
import { restoreTwin } from "../troubles.js";
import { KEY, type LinkedScenario } from "./scene.js";

export const oldData: readonly LinkedScenario[] = [
  {
    name: "a site that has forgotten a reaped delete diverges",
    sites: [{ nodes: 2, replicas: 1 }, {}],
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      const line = yield* scene.join(b, a, { entry: a.ownersOf(KEY)[0] === "n1" ? "n2" : "n1" });
      // Otherwise the echo in the owner's feed would show the rollback too.
      const feed = a.network.hold({ kind: "link-feed-said" });
      const backup = yield* backUp(a);
      yield* scene.at(b).delete(KEY);
      yield* scene.untilReaped(b);
      feed.drop();
      yield* goBack(scene.world, a, backup, "rollback");
      yield* scene.mend(line, a, true);
    },
  },
  {
    name: "a site that would give the numbers of its feed again diverges",
    keepDeletesMs: 6_000,
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      const line = yield* scene.join(b, a);
      const backup = yield* backUp(a, true);
      yield* scene.wait(line);
      for (const key of ["x", "y", "z"]) yield* scene.at(a).put(`carts/${key}`);
      yield* scene.wait(line);
      line.cut();
      yield* goBack(scene.world, a, backup, "rollback");
      yield* sleep(500);
      yield* scene.at(a).update(KEY);
      line.heal();
      yield* scene.mend(line, a, true);
    },
  },
  {
    name: "a site with keys needs --merge to make its link again",
    *play(scene, a, b) {
      for (const key of [KEY, "carts/other"]) yield* scene.at(a).put(key);
      function* meanwhile(): Routine {
        yield* scene.at(b).delete(KEY);
        yield* scene.untilReaped(b);
      }
      yield* scene.remake(yield* scene.join(b, a), b, meanwhile());
    },
  },
  {
    name: "two sites from one backup keep the writes of both",
    sites: [{}],
    *play(scene, a) {
      const backup = yield* backUp(a);
      yield* goBack(scene.world, a, backup, "restore");
      const twin = yield* restoreTwin(scene, a, backup);
      yield* sleep(500);
      for (const site of [a, twin]) yield* scene.at(site).put(KEY);
      yield* scene.join(twin, a, { merge: true });
    },
  },
];
