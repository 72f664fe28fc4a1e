/** Links on slow lines that break (I1060 to I1064). A rate in bytes per millisecond is one in kbit/s divided by 8. */
import type { LinkView } from "@kvorum/core";
import { sleep, until, type Routine } from "../../workload/routines.js";
import type { Line } from "../line.js";
import type { Site } from "../site.js";
import type { LinkedScenario, LinkedScene } from "./scene.js";

export const poor: readonly LinkedScenario[] = [
  {
    name: "keys arrive at 32 kbit/s, also while a large value crosses, and the status says what takes so long",
    *play(scene, a, b) {
      const line = yield* scene.join(b, a);
      const mend = line.cut();
      const keys = yield* fill(scene, a, "k", 100, 1_000);
      // TCP takes the rest.
      line.bytesPerMs = 3.7;
      mend();
      yield* scene.within(40_000, "100 kB", () => hasAll(b, keys));
      const large = yield* fill(scene, a, "large", 1, 400_000);
      yield* sleep(20_000);
      const down = yield* fill(scene, a, "down", 1);
      const up = yield* fill(scene, b, "up", 1);
      yield* scene.within(12_000, "a key in each direction", () => hasAll(b, down) && hasAll(a, up));
      yield* scene.within(20_000, "a reason", () => says(a, b, ({ reason }) => reason.includes("value of 400 kB")));
      yield* scene.within(90_000, "the large value", () => hasAll(b, large));
    },
  },
  {
    name: "a large value crosses while small keys keep coming",
    *play(scene, a, b) {
      yield* scene.join(b, a);
      const stream = scene.world.begin(fill(scene, a, "k", 250));
      yield* sleep(100);
      const large = yield* fill(scene, a, "large", 1, 900_000);
      yield* until(() => hasAll(b, large));
      yield* scene.within(0, "the large value before the last small key", () => !stream());
    },
  },
  {
    name: "keys arrive at 128 kbit/s with a cut every 20 s",
    *play(scene, a, b) {
      const line = yield* scene.join(b, a);
      const mend = line.cut();
      const keys = yield* fill(scene, b, "k", 100, 5_000);
      line.bytesPerMs = 16;
      line.lifeMs = 20_000;
      mend();
      yield* scene.within(50_000, "500 kB", () => hasAll(a, keys));
    },
  },
  {
    name: "a first copy and a resync end at 16 kbit/s, with a round trip of 1 s and a cut every 30 s",
    sites: [{ nodes: 2 }, {}],
    playMs: 400_000,
    *play(scene, a, b) {
      const keys = [...(yield* fill(scene, a, "a", 100, 1_000)), ...(yield* fill(scene, b, "b", 100, 1_000))];
      const line = worsened(scene.world.addLine(b, a, 500));
      yield* scene.link(line, true);
      yield* scene.within(150_000, "100 kB in each direction", () => hasAll(a, keys) && hasAll(b, keys));
      yield* scene.wait(line);
      yield* scene.within(0, `a thrifty copy (${line.bytes} bytes)`, () => line.bytes < 1.5 * 200_000);
      yield* scene.resync(line, b);
      yield* sleep(5_000);
      const sinceMs = a.nowMs;
      yield* scene.wait(line);
      yield* scene.within(0, "a resync in a minute", () => a.nowMs - sinceMs < 60_000);
    },
  },
  {
    name: "a value that is too large for one connection is named, holds up no other key, and arrives later",
    playMs: 400_000,
    *play(scene, a, b) {
      const line = worsened(yield* scene.join(b, a));
      line.cut()();
      const large = yield* fill(scene, b, "large", 1, 200_000);
      const isNamed = (): boolean => says(b, a, ({ failedKeys }) => failedKeys[0]?.key === "large0");
      yield* scene.within(40_000, "the value's name", isNamed);
      const isNamedThere = ({ failedKeys: [first], failedCount }: LinkView): boolean =>
        failedCount === 1 && first?.key === "large0" && first.reason.includes("the other site's value of 200 kB");
      yield* scene.within(20_000, "its name at the site that lacks it", () => says(a, b, isNamedThere));
      const keys = yield* fill(scene, b, "k", 150, 300);
      yield* scene.within(90_000, "the later keys", () => hasAll(a, keys));
      yield* sleep(10_000);

      // The value holds the cursor back, but the keys behind it are neither counted nor offered again.
      const mend = line.cut();
      yield* scene.restart(b);
      yield* sleep(3_000);
      yield* scene.within(0, "one unsent key", () => says(b, a, ({ keysLeft }) => keysLeft === 1));
      let offered = 0;
      line.listeners.add((message) => (offered += message.kind === "offer" ? message.keys.length : 0));
      mend();
      yield* scene.within(40_000, "the value's name after a restart", isNamed);
      yield* scene.within(0, `few offers (${offered})`, () => offered < 5);
      line.bytesPerMs = 250;
      line.delayMs = 20;
      yield* scene.within(15_000, "the large value", () => hasAll(a, large));
      yield* scene.within(10_000, "no name", () => says(a, b, ({ failedCount }) => failedCount === 0));
    },
  },
  {
    name: "a connection that is lost without a reset does not count as a better one",
    *play(scene, a, b) {
      const line = Object.assign(yield* scene.join(b, a), { bytesPerMs: 2, lifeMs: 12_000 });
      line.cut()();
      const large = yield* fill(scene, b, "large", 1, 200_000);
      const isNamed = (): boolean => says(b, a, ({ failedCount }) => failedCount === 1);
      yield* scene.within(40_000, "the value's name", isNamed);
      line.cut()();
      yield* sleep(10_000);
      const mend = line.cut([]);
      yield* sleep(25_000);
      yield* scene.within(0, "the name after the silence", isNamed);
      mend();
      line.bytesPerMs = Infinity;
      line.lifeMs = Infinity;
      yield* scene.within(30_000, "the large value on a connection that lasts", () => hasAll(a, large));
    },
  },
  ...(["to", "from"] as const).map((direction): LinkedScenario => ({
    name: `five slow links that carry large values ${direction} a site do not delay a fast one`,
    sites: [{}, {}, {}, {}, {}, {}, {}],
    *play(scene, hub, fast, ...slow) {
      const lines: Line[] = [];
      for (const site of [fast, ...slow]) lines.push(yield* scene.join(site, hub));
      const mends = lines.slice(1).map((line) => Object.assign(line, { bytesPerMs: 16 }).cut());
      for (const site of direction === "to" ? slow : [hub]) yield* fill(scene, site, site.name, 4, 900_000);
      for (const mend of mends) mend();
      yield* sleep(8_000);
      const [from, to] = direction === "to" ? [fast, hub] : [hub, fast];
      const keys = [...(yield* fill(scene, from, "large", 1, 900_000)), ...(yield* fill(scene, from, "small", 1))];
      yield* scene.within(1_000, "the fast link's keys", () => hasAll(to, keys));
      for (const line of lines) line.bytesPerMs = Infinity;
    },
  })),
  {
    name: "each member counts the unsent keys while a link is offline, also after a restart",
    sites: [{}, { nodes: 4 }],
    *play(scene, a, b) {
      const counts = (keys: number): Routine =>
        scene.within(15_000, `${keys} unsent keys`, () => says(b, a, (view) => view.keysLeft === keys && !view.via));
      const line = yield* scene.join(b, a);
      yield* fill(scene, a, "received", 10);
      yield* fill(scene, b, "sent", 10);
      yield* scene.wait(line);
      const mend = line.cut();
      yield* fill(scene, b, "k", 50);
      yield* scene.at(b).update("carts/k0");
      yield* counts(50);
      for (const member of b.standing) b.crash(member, "kill");
      for (const member of b.standing) b.start(member);
      yield* until(() => b.settled);
      yield* counts(50);
      b.crash("n4", "kill");
      yield* fill(scene, b, "more", 10);
      yield* counts(60);
      mend();
      yield* scene.wait(line);
      line.cut();
      yield* counts(0);
    },
  },
];

/** 16 kbit/s, a round trip of 1 s, and a cut every 30 s. */
function worsened(line: Line): Line {
  return Object.assign(line, { bytesPerMs: 2, delayMs: 500, lifeMs: 30_000 });
}

/** Returns the keys. */
function* fill(scene: LinkedScene, site: Site, prefix: string, count: number, bytes = 0): Routine<string[]> {
  const keys = Array.from({ length: count }, (_, at) => `carts/${prefix}${at}`);
  for (const key of keys) yield* scene.at(site).put(key, {}, bytes);
  return keys;
}

function hasAll(site: Site, keys: readonly string[]): boolean {
  return keys.toReversed().every((key) => site.copiesOf(key).length > 0);
}

/** Whether it holds for what each member of `site` says about its link to `other`. */
function says(site: Site, other: Site, holds: (view: LinkView) => boolean): boolean {
  const views = site.viewsOf(other);
  return views.length > 0 && views.every(holds);
}
