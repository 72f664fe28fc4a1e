/** Links with a prefix, and read-only ones (I1070). */
import { sleep } from "../../workload/routines.js";
import { idOfName } from "../buckets.js";
import { KEY, type LinkedScenario } from "./scene.js";

const OWN = "carts/a:k";
const FOREIGN = "carts/ab:k";
const PREFIX = { prefix: "a:", readOnly: false };
const READ_ONLY = { prefix: "", readOnly: true };

export const narrow: readonly LinkedScenario[] = [
  {
    name: "a link with a prefix passes the other keys without naming them",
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
    *play(scene, a, b) {
      for (const key of [FOREIGN, OWN]) yield* scene.at(b).put(key);
      const line = scene.world.addLine(b, a, 20);
      line.narrowing = PREFIX;
      const id = idOfName(b.primitives, FOREIGN);
      line.forge = (message) =>
        message.kind === "offer" ? { ...message, keys: message.keys.map((key) => ({ ...key, id })) } : undefined;
      yield* scene.link(line, true);
      yield* scene.untilSent(line, b, "offer");
      yield* sleep(1_000);
      line.forge = undefined;
    },
  },
  {
    name: "a device that is away holds only the tombstones of its own prefix",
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
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      yield* scene.join(b, a, { narrowing: READ_ONLY });
      yield* scene.at(b).update(KEY);
      yield* scene.at(a).delete(KEY);
    },
  },
];
