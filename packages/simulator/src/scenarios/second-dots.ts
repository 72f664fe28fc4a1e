/** Scenarios of a write that got a dot from each of two coordinators: once a client has replaced one, the other must go too (I13). */
import { limits } from "@kvorum/core";
import type { Operation } from "../history.js";
import { demandCopy, leapAhead, NAMED, repeat, replaceTwice, UNHEALED } from "./receipts.js";
import { start, stop } from "./registers.js";
import type { Scenario } from "./scenario.js";
import { type Manner, type Scene, WaitedInVain } from "./scene.js";

const REPLACING = { ...NAMED, context: "last" } as const;
const SLOPPY = { sloppy: true, quorum: "one" } as const;
const ONLY_HINTS = { ...UNHEALED.healers, hints: true };

function requireTwoDots(scene: Scene, write: Operation): void {
  const versions = scene.clients.lens.versionsOn(scene.world.names, write).filter(({ tag }) => tag === write.tag);
  if (new Set(versions.map(({ dot }) => dot)).size !== 2) throw new WaitedInVain(`${write.tag} has not got two dots`);
}

function fallbacksOf(scene: Scene): string[] {
  return scene.world.names.filter((name) => !scene.owners("k").includes(name));
}

/** The first attempt stays on the disk of `node`, which is left down. The retry gets a second dot from the next member. */
function putTwice(scene: Scene, node: string, manner: Manner = {}): Operation {
  const { world, clients } = scene;
  const lost = (["store", "stores", "put-done"] as const).map((kind) => scene.hold({ from: node, kind }));
  const ended = scene.begin("put", node, "k", { ...NAMED, ...manner });
  scene.until("the first attempt is on disk", () => clients.lens.flushed(node, "carts", "k") !== undefined);
  world.crash(node, "kill");
  for (const hold of lost) hold.drop();
  scene.until("the retry is answered", () => ended() !== undefined);
  const write = ended() as Operation;
  requireTwoDots(scene, write);
  return write;
}

function bringBack(scene: Scene, node: string): void {
  scene.world.start(node);
  scene.settle();
}

/** Returns a function that heals the cut. */
function cutOff(scene: Scene, node: string): () => void {
  const others = scene.world.names.filter((name) => name !== node);
  const heal = scene.world.partition([node], others, "both");
  const isNoticed = (other: string): boolean =>
    !scene.world.isUp(other) || (scene.seesDown(node, other) && scene.seesDown(other, node));
  scene.until(`${node} is cut off`, () => others.every(isNoticed));
  return heal;
}

export const secondDots: readonly Scenario[] = [
  {
    name: "a write is replaced through the owner of its other dot: the only merge that sees both removes that too",
    shape: UNHEALED,
    play: (scene) => {
      putTwice(scene, "n1");
      bringBack(scene, "n1");
      // Without an answer from the others, n1 cannot know that the dot in the context belongs to the write that it holds.
      const silent = scene.hold({ from: "n1", kind: "peek" });
      scene.put("n1", "k", { ...REPLACING, quorum: "all" });
      silent.drop();
    },
  },
  {
    name: "a write with two dots looks old when it is replaced: the owner of the other dot removes it without a journal",
    shape: UNHEALED,
    play: (scene) => {
      const write = putTwice(scene, "n1");
      bringBack(scene, "n1");
      leapAhead(scene);
      scene.put("n2", "k", { ...REPLACING, quorum: "all" });
      demandCopy(scene, "n1", write, 1);
    },
  },
  ...[0, 5_000].map((pauseMs): Scenario => ({
    name: `a write with two dots is replaced before a blackout, and again ${pauseMs} ms after it: the other dot does not stay`,
    play: (scene) => {
      putTwice(scene, "n1");
      scene.put("n2", "k", REPLACING);
      for (const name of ["n2", "n3"]) scene.world.crash(name, "power");
      scene.world.start("n2");
      start(scene, "n3");
      scene.world.run(pauseMs);
      // From here on, neither of their states names the first write.
      scene.put("n3", "k", REPLACING);
    },
  })),
  {
    name: "a retry finds two attempts, of which its read covers only the second: it does not write a third",
    shape: { healers: { ...UNHEALED.healers, antiEntropy: true } },
    play: (scene) => {
      const { names } = scene.world;
      // Receipts are looked at in the order of their dots, so that of the member with the lowest instance comes first.
      const instances = names.map((name) => scene.world.node(name)?.membership.memberTable.instanceOf(name) ?? 0);
      const at = instances.indexOf(Math.min(...instances));
      const [lowest, next, third] = [...names, ...names].slice(at) as [string, string, string];
      // The third member gets only the last write, so it has no receipt itself and must search.
      const lost = (["store", "stores"] as const).map((kind) => scene.hold({ to: third, kind }));
      const write = putTwice(scene, lowest, { quorum: "one" });
      scene.put(next, "k", { ...REPLACING, quorum: "one" });
      for (const hold of lost) hold.drop();
      scene.put(next, "k", REPLACING);
      bringBack(scene, lowest);
      const missed = (["digested", "fetched"] as const).map((kind) => scene.hold({ from: lowest, kind }));
      repeat(scene, write, third);
      for (const hold of missed) hold.drop();
      demandCopy(scene, third, write, 1);
    },
  },
  {
    name: "two fallbacks each give a write a dot, and one replaces it twice: neither a read nor an owner shows the other",
    shape: { nodes: 5, replicas: 2, healers: ONLY_HINTS },
    play: (scene) => {
      const [first, second, third] = fallbacksOf(scene) as [string, string, string];
      for (const owner of scene.owners("k")) stop(scene, owner);
      const heal = cutOff(scene, first);
      const write = scene.put(first, "k", { ...NAMED, ...SLOPPY });
      // The retry must read two members, and the third fallback has no other part.
      repeat(scene, write, second);
      stop(scene, third);
      requireTwoDots(scene, write);
      replaceTwice(scene, first, SLOPPY);
      heal();
      // Connections that were attempted during the cut may take this long to fail.
      scene.world.run(limits.dialTimeoutMs + limits.redialMaxMs);
      // The second fallback has no receipt in its journal, so it depends on the state that it reads.
      const shown = scene.shown(scene.get(second, "k", { by: "c2", ...SLOPPY, quorum: "all" })).join();
      if (shown !== "w3") scene.report("nothing-replaced-comes-back", `a read of both fallbacks shows "${shown}"`);
    },
  },
  {
    name: "an owner with a full disk replaces a write with two dots that only fallbacks hold: the other dot does not stay",
    shape: { nodes: 4, replicas: 2, healers: ONLY_HINTS },
    play: (scene) => {
      const [owner, absent] = scene.owners("k") as [string, string];
      const [near, far] = fallbacksOf(scene) as [string, string];
      const both = { by: "c2", ...SLOPPY, quorum: "all" } as const;
      stop(scene, absent);
      cutOff(scene, far);
      // With a full disk, the owner can use only a fallback of which it has a note already.
      scene.put(owner, "k", both);
      scene.world.fillDisk(owner, true);
      const write = scene.put(far, "k", { ...NAMED, ...SLOPPY });
      repeat(scene, write, owner);
      requireTwoDots(scene, write);
      // The owner has not kept the write, so its new version cannot name it. Only the near fallback gets the receipt.
      scene.get(near, "k", both);
      const { tag } = scene.put(owner, "k", { by: "c2", ...SLOPPY, context: "last" });
      const held = (): string =>
        scene.clients.lens
          .versionsOn([near], write)
          .map((each) => each.tag)
          .join();
      scene.until("the near fallback has only the new version", () => held() === tag);
    },
  },
];
