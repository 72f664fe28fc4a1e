/** Ways in which a deleted value could return from another site (I646, I648). */
import { allHealers } from "../../world/healers.js";
import { sleep, until } from "../../workload/routines.js";
import { KEY, type LinkedScenario } from "./scene.js";

/** An owner stays behind until a client reads the key. */
const UNREPAIRED = { nodes: 3, healers: { ...allHealers, antiEntropy: false } };
/** Long enough for a release and a reaping. */
const REAPING_MS = 4_500;

export const deletes: readonly LinkedScenario[] = [
  {
    name: "a tombstone waits for a site that is cut off",
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      (yield* scene.join(b, a)).cut();
      yield* scene.at(a).delete(KEY);
      yield* sleep(REAPING_MS);
    },
  },
  {
    name: "a tombstone waits for an older state that the other site is still reading",
    sites: [{}, { nodes: 2 }],
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      const line = yield* scene.join(b, a);
      // The value is offered again after its delete, and is read before the tombstone is stored.
      line.stallsAt = { site: b, kind: "offer" };
      yield* scene.resync(line, b);
      yield* sleep(1_500);
      yield* scene.at(a).delete(KEY);
      yield* scene.untilSent(line, b, "wanted");
      const read = b.network.hold({ kind: "link-copies-said" });
      line.stallsAt = { site: b, kind: "wanted" };
      yield* until(() => read.count > 0);
      read.close();
      line.heal();
      yield* sleep(REAPING_MS);
      read.release();
    },
  },
  {
    name: "an owner that has missed a delete sends no old value to another site",
    sites: [UNREPAIRED, {}],
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      const line = yield* scene.join(b, a);
      const missed = a.network.hold({ kind: "link-store", to: "n3" });
      yield* scene.at(b).delete(KEY);
      yield* scene.untilReaped(b);
      missed.drop();
      line.entry = "n3";
      yield* scene.resync(line, b);
      yield* scene.untilSent(line, a, "ready");
      const otherFeeds = a.network.hold({ kind: "link-feed-said" });
      yield* sleep(1_000);
      otherFeeds.release();
      yield* scene.at(a).read(KEY);
    },
  },
  {
    name: "a site confirms a delete only when a majority of its owners has it",
    sites: [UNREPAIRED, {}],
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      const line = yield* scene.join(b, a);
      const stores = a.network.hold({ kind: "link-store" });
      yield* scene.at(b).delete(KEY);
      yield* sleep(300);
      stores.drop();
      line.cut()();
      yield* scene.untilReaped(b);
      a.crash("n1", "kill");
      line.entry = "n2";
      yield* scene.resync(line, b);
      yield* sleep(3_000);
      yield* scene.restart(a);
      yield* scene.at(a).read(KEY);
    },
  },
  {
    name: "in a triangle of sites, a tombstone may overtake its value",
    sites: [{}, {}, {}],
    *play(scene, a, b, c) {
      const ab = yield* scene.join(b, a);
      const bc = yield* scene.join(c, b);
      const ca = yield* scene.join(a, c, { merge: true });
      for (const line of [ab, bc]) line.cut();
      yield* scene.at(a).put(KEY);
      yield* scene.wait(ca);
      ca.cut();
      yield* scene.at(a).delete(KEY);
      for (const line of [ab, bc, ca, ab]) {
        line.heal();
        yield* scene.wait(line);
        yield* sleep(REAPING_MS);
        line.cut();
      }
    },
  },
];
