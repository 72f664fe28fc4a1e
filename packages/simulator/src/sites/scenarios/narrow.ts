/** Links with a prefix, and read-only ones (I1070). */
import { sleep } from "../../workload/routines.js";
import { STAYS_OUTSIDE } from "../check/narrowing.js";
import { KEY, type LinkedScenario } from "./scene.js";

const [OWN, FOREIGN] = ["carts/a:k", "carts/ab:k"];
const PREFIX = { prefix: "a:", readOnly: false };
const READ_ONLY = { prefix: "", readOnly: true };

export const narrow: readonly LinkedScenario[] = [
  {
    name: "a link with a prefix passes the other keys without naming them",
    finds: { "foreign-key-offered": STAYS_OUTSIDE, "cursor-stuck-at-filtered": "comes-to-rest" },
    playMs: 12_000,
    *play(scene, a, b) {
      for (const site of [a, b]) for (const key of [FOREIGN, OWN]) yield* scene.at(site).put(key);
      const line = yield* scene.join(b, a, { merge: true, narrowing: PREFIX });
      for (const site of [a, b]) for (const key of [FOREIGN, OWN]) yield* scene.at(site).delete(key);
      yield* scene.resync(line, b);
      yield* scene.wait(line);
    },
  },
  {
    name: "the inviting site takes no key outside the prefix from a faulty caller",
    finds: { "foreign-offer-accepted": STAYS_OUTSIDE },
    *play(scene, a, b) {
      yield* scene.at(b).put(FOREIGN);
      yield* scene.spoil(b, "foreign-key-offered");
      const line = scene.world.addLine(b, a, 20);
      line.narrowing = PREFIX;
      yield* scene.link(line, true);
      yield* scene.untilSent(line, b, "offer");
      yield* sleep(1_000);
      yield* scene.spoil(b, undefined);
    },
  },
  {
    name: "a device that is away holds only the tombstones of its own prefix",
    finds: {},
    *play(scene, a, b) {
      for (const key of [KEY, OWN]) yield* scene.at(a).put(key);
      (yield* scene.join(b, a, { narrowing: PREFIX })).cut();
      for (const key of [OWN, KEY]) yield* scene.at(a).delete(key);
      yield* scene.untilReaped(a);
      yield* sleep(4_500);
    },
  },
  {
    name: "both ends of a read-only link reap",
    finds: { "read-only-unreleased": "tombstones-are-reaped" },
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      yield* scene.join(b, a, { narrowing: READ_ONLY });
      yield* scene.at(b).update(KEY);
      yield* scene.at(a).delete(KEY);
    },
  },
];
