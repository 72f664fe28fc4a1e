/** Scenarios of patches, increments and counting updates whose attempts take different paths (decision 96). Each must count once. */
import { KVORUM_PATCH_TYPE, limits, live, MERGE_PATCH_TYPE, operationTag, showDocument } from "@kvorum/core";
import type { Got, Message, PutCommand } from "@kvorum/core";
import { createBucket } from "../workload/create-bucket.js";
import { PATCHED } from "../world/world.js";
import { ask, bytesOf, read, send } from "./documents.js";
import { UNHEALED } from "./receipts.js";
import type { Scenario } from "./scenario.js";
import { type Scene, WaitedInVain } from "./scene.js";

const RULES = { "/n": "sum" } as const;
const ONE_MORE = { increment: { "/n": 1 } };

/** Returns the key's owners. */
function created(scene: Scene): [string, string, string] {
  if (!createBucket(scene.world, PATCHED, { merge: RULES })) throw new WaitedInVain("the bucket has no rule");
  const owners = scene.clients.lens.owners(PATCHED, "k") as [string, string, string];
  patch(scene, owners[0], "creation", { n: 0, title: "new" }, { w: "all" });
  return owners;
}

interface Manner {
  readonly attempt?: number;
  readonly w?: "one" | "all";
}

function patch(scene: Scene, node: string, name: string, body: object, { attempt = 1, w }: Manner = {}): void {
  const { world } = scene;
  const command: PutCommand = {
    kind: "put",
    id: world.keyOf(PATCHED, "k").id,
    context: new Uint8Array(),
    operation: undefined,
    value: bytesOf(JSON.stringify(body)),
    patch: { r: undefined },
    w,
    sloppy: true,
    ifAbsent: false,
    hops: 1,
    contentType: "increment" in body ? KVORUM_PATCH_TYPE : MERGE_PATCH_TYPE,
  };
  const reply = ask(scene, node, { ...command, operation: operationTag(world.primitives, name, command, attempt) });
  if (reply?.kind !== "put-done") throw new WaitedInVain(`the patch ${name} is not done`);
}

/** An update that comes straight from its read, so that its owner writes it without another. */
function readForUpdate(scene: Scene, node: string): Got {
  const { id } = scene.world.keyOf(PATCHED, "k");
  return ask(scene, node, { kind: "get", id, r: undefined, sloppy: false, local: false, hops: 0, lostForMs: 0 }) as Got;
}

/** The states that are sent while `work` runs never arrive. */
function withLostStates(scene: Scene, frames: { from?: string; to?: string }, work: () => void): void {
  const kinds: Message["kind"][] = ["store", "stores"];
  const lost = kinds.map((kind) => scene.hold({ ...frames, kind }));
  work();
  for (const hold of lost) hold.drop();
}

function startAll(scene: Scene): void {
  const { world } = scene;
  for (const name of world.names) if (!world.isUp(name)) world.start(name);
  scene.settle();
  // Connections that were attempted before may take this long to fail.
  world.run(limits.dialTimeoutMs + limits.redialMaxMs);
  // The client learns only by a request that its connection has ended with the power.
  const { id } = world.keyOf(PATCHED, "k");
  for (const name of world.names)
    ask(scene, name, { kind: "get", id, r: undefined, sloppy: false, local: true, hops: 0 });
}

function demand(scene: Scene, wanted: object): void {
  const { world, clients } = scene;
  startAll(scene);
  const shown = showDocument(live(clients.lens.state(read(scene, "n1").body), 0), RULES, world.primitives);
  const json = JSON.stringify(shown?.value);
  const right = JSON.stringify(wanted);
  if (json !== right || shown?.questions.length !== 0)
    scene.report("nothing-takes-effect-twice", `the document is ${json}, and must be ${right} without a conflict`);
}

export const patches: readonly Scenario[] = [
  {
    name: "the other owners miss a patch and its successor, and its owner dies: the retry does not undo the later patches",
    shape: UNHEALED,
    play: (scene) => {
      const [owner, other] = created(scene);
      withLostStates(scene, { from: owner }, () => {
        for (const title of ["a", "b"]) {
          patch(scene, owner, title, { title }, { w: "one" });
          // The owner stops waiting for the others.
          scene.world.run(5_000);
        }
      });
      patch(scene, owner, "c", { title: "c" }, { w: "all" });
      scene.world.crash(owner, "power");
      patch(scene, other, "a", { title: "a" }, { attempt: 2 });
      demand(scene, { n: 0, title: "c" });
    },
  },
  ...[1, 2].map((late): Scenario => ({
    name: `a patch's receipt has left the state, and all lose their power: attempt ${late} undoes nothing at any owner`,
    play: (scene) => {
      const owners = created(scene);
      patch(scene, owners[0], "a", { title: "a" }, { attempt: 3 - late, w: "all" });
      for (const title of ["b", "c"]) patch(scene, owners[0], title, { title }, { w: "all" });
      for (const owner of owners) scene.world.crash(owner, "power");
      startAll(scene);
      for (const owner of owners) patch(scene, owner, "a", { title: "a" }, { attempt: late });
      demand(scene, { n: 0, title: "c" });
    },
  })),
  {
    name: "an increment that only a dead owner has, and its retry, are both built on: it counts once",
    shape: UNHEALED,
    play: (scene) => {
      const [owner, other] = created(scene);
      withLostStates(scene, { from: owner }, () => {
        for (const name of ["twice", "here"]) patch(scene, owner, name, ONE_MORE, { w: "one" });
        scene.world.crash(owner, "power");
      });
      patch(scene, other, "twice", ONE_MORE, { attempt: 2 });
      patch(scene, other, "there", ONE_MORE);
      demand(scene, { n: 3, title: "new" });
    },
  },
  {
    name: "an update of a counter that only a dead owner has, and its retry, are both built on: it counts once",
    shape: UNHEALED,
    play: (scene) => {
      const [owner, other] = created(scene);
      const update = { action: "update", isImmediate: true } as const;
      // This gives the owner its permits.
      send(scene, owner, update, { n: 1, title: "new" }, read(scene, owner), 1, 0);
      scene.world.run(100);
      const from = readForUpdate(scene, owner);
      withLostStates(scene, { from: owner }, () => {
        send(scene, owner, update, { n: 11, title: "new" }, from, 1, 0);
        patch(scene, owner, "here", ONE_MORE, { w: "one" });
        scene.world.crash(owner, "power");
      });
      send(scene, other, update, { n: 11, title: "new" }, from, 2, 0);
      patch(scene, other, "there", ONE_MORE);
      demand(scene, { n: 13, title: "new" });
    },
  },
  {
    name: "a first attempt reaches an owner that has missed its retry and 50 increments: the counter knows it",
    shape: UNHEALED,
    play: (scene) => {
      const [owner, , late] = created(scene);
      withLostStates(scene, { to: late }, () => {
        patch(scene, owner, "twice", ONE_MORE, { attempt: 2 });
        for (let at = 0; at < 50; at++) patch(scene, owner, `missed ${at}`, ONE_MORE);
        scene.world.run(5_000);
      });
      patch(scene, owner, "later", ONE_MORE, { w: "all" });
      patch(scene, late, "twice", ONE_MORE);
      demand(scene, { n: 52, title: "new" });
    },
  },
  {
    name: "a patch at an owner that has missed a version starts from what its read has found",
    shape: UNHEALED,
    play: (scene) => {
      const [owner, , behind] = created(scene);
      withLostStates(scene, { to: behind }, () => patch(scene, owner, "a", { title: "a" }));
      patch(scene, behind, "b", { title: "b" });
      demand(scene, { n: 0, title: "b" });
    },
  },
];
