/** Scenarios of documents: updates that run again, and questions that stay open (decision 84). */
import { live, operationTag, showDocument, versionsOf } from "@kvorum/core";
import type { DocumentAction, DocumentWrite, GetCommand, Got, Message, PutCommand } from "@kvorum/core";
import { createBucket } from "../workload/create-bucket.js";
import { PATCHED } from "../world/world.js";
import type { Scenario } from "./scenario.js";
import { type Scene, WaitedInVain } from "./scene.js";

export function ask(scene: Scene, node: string, command: GetCommand | PutCommand): Message | undefined {
  const replies: (Message | undefined)[] = [];
  scene.world.request("editor", node, command, 5_000, (reply) => replies.push(reply));
  scene.until("an answer", () => replies.length > 0);
  return replies[0];
}

export const bytesOf = (json: string): Uint8Array => Uint8Array.from(json, (ascii) => ascii.charCodeAt(0));

export function read(scene: Scene, node: string, r: "one" | "all" = "all"): Got {
  const { id } = scene.world.keyOf(PATCHED, "k");
  const reply = ask(scene, node, { kind: "get", id, r, sloppy: false, local: false, hops: 0 });
  if (reply?.kind !== "got") throw new WaitedInVain("the document cannot be read");
  return reply;
}

/** Returns whether the client must run it again. */
function write(scene: Scene, node: string, action: DocumentAction, value: object, from: Got, attempt = 1): boolean {
  return send(scene, node, { action }, value, from, attempt) === "condition-failed";
}

/** One copy is enough, and equal values are attempts of one write. Returns why it was not done. */
export function send(
  scene: Scene,
  node: string,
  document: DocumentWrite,
  value: object,
  from: Got | undefined,
  attempt = 1,
  ttlSeconds?: number,
): string | undefined {
  const { world } = scene;
  const json = JSON.stringify(value);
  const command = {
    kind: "put",
    id: world.keyOf(PATCHED, "k").id,
    value: bytesOf(json),
    contentType: "application/json",
    context: from?.context ?? new Uint8Array(),
    document: { ...document, read: from?.body },
    sloppy: false,
    ifAbsent: false,
    hops: 0,
    w: "one",
    ttlSeconds,
  } as const;
  const reply = ask(scene, node, { ...command, operation: operationTag(world.primitives, json, command, attempt) });
  return reply?.kind === "put-done" ? undefined : reply?.kind === "failed" ? reply.failure.code : "no answer";
}

export const documents: readonly Scenario[] = [
  {
    name: "of the updates of one read of a document, all but the first run again, through any member",
    play: (scene) => {
      const first = read(scene, "n1");
      const taken = scene.world.names.filter((node) => !write(scene, node, "update", { node }, first));
      if (taken.length !== 1) scene.report("updates-rebase", `${taken.length} updates of one read were taken`);
    },
  },
  {
    name: "an update of a document that only a dead owner has taken does not run again",
    play: (scene) => {
      const [owner, other, third] = scene.clients.lens.owners(PATCHED, "k") as [string, string, string];
      const first = read(scene, owner);
      for (const node of [other, third]) scene.world.crash(node, "kill");
      write(scene, owner, "update", { a: 1 }, first);
      scene.world.crash(owner, "power");
      for (const node of [other, third]) scene.world.start(node);
      scene.until("the others are up", () => [other, third].every((node) => scene.seesDown(node, owner)));
      write(scene, other, "update", { b: 1 }, first);
      if (write(scene, other, "update", { a: 1 }, first, 2))
        scene.report("nothing-takes-effect-twice", "an update that is done was told to run again");
    },
  },
  {
    name: "owners that each create a document alone count from its initial value",
    play: (scene) => {
      const { world } = scene;
      const merge = { "/seats": "sum" } as const;
      if (!createBucket(world, PATCHED, { merge })) throw new WaitedInVain("the bucket has no rule");
      const [owner, other, third] = scene.clients.lens.owners(PATCHED, "k") as [string, string, string];
      const missing = read(scene, owner);
      const creation = { action: "update", initial: bytesOf('{"seats":100}') } as const;
      for (const node of [other, third]) world.crash(node, "kill");
      send(scene, owner, creation, { seats: 99 }, missing);
      world.crash(owner, "power");
      for (const node of [other, third]) world.start(node);
      scene.until("the others are up", () => [other, third].every((node) => scene.seesDown(node, owner)));
      send(scene, other, creation, { seats: 98 }, missing);
      world.start(owner);
      world.run(5_000);
      const versions = live(scene.clients.lens.state(read(scene, other).body), 0);
      const shown = showDocument(versions, merge, world.primitives);
      const json = shown && String.fromCharCode(...shown.bytes);
      if (json !== '{"seats":97}') scene.report("no-acknowledged-write-lost", `three bookings have left ${json}`);
    },
  },
  {
    name: "a question of a document outlives a write of another field",
    play: (scene) => {
      write(scene, "n1", "update", { title: "old" }, read(scene, "n1"));
      const form = read(scene, "n1");
      for (const title of ["a", "b"]) write(scene, "n2", "put", { title }, form);
      write(scene, "n3", "update", { title: "b", n: 1 }, read(scene, "n3"));
      const versions = live(scene.clients.lens.state(read(scene, "n1").body), 0);
      if (showDocument(versions, {}, scene.world.primitives)?.questions[0]?.candidates.length !== 2)
        scene.report("no-acknowledged-write-lost", "a title has gone without a decision");
    },
  },
  {
    name: "an edit that has expired on its side of a split stays in the document that the other side has renewed",
    play: (scene) => {
      const { world } = scene;
      const [alone, ...others] = scene.clients.lens.owners(PATCHED, "k") as [string, string, string];
      const save = (node: string, value: object, from: Got, ttlSeconds?: number): void => {
        const said = send(scene, node, { action: "put", r: "one" }, value, from, 1, ttlSeconds);
        if (said !== undefined) throw new WaitedInVain(`a save was told ${said}`);
      };
      save(alone, { paid: 0, lamps: 0 }, read(scene, alone), 20);
      const form = read(scene, alone);
      world.run(500);
      const heal = world.partition([alone], others, "both");
      save(alone, { paid: 5, lamps: 0 }, form);
      save(others[0], { paid: 0, lamps: 1 }, form, 3_600);
      world.run(25_000);
      heal();
      world.run(10_000);
      for (const node of world.names) {
        const versions = live(scene.clients.lens.state(read(scene, node).body), 0);
        const shown = JSON.stringify(showDocument(versions, {}, world.primitives)?.value);
        if (shown !== '{"paid":5,"lamps":1}') scene.report("no-acknowledged-write-lost", `${node} shows ${shown}`);
      }
    },
  },
  {
    name: "a delete that has raced a change of a document stays a question through writes at each member",
    play: (scene) => {
      const { world } = scene;
      const questions = (): number | undefined =>
        showDocument(versionsOf(scene.clients.lens.state(read(scene, "n1").body)), {}, world.primitives)?.questions
          .length;
      write(scene, "n1", "update", { n: 0 }, read(scene, "n1"));
      const form = read(scene, "n1");
      const { id } = world.keyOf(PATCHED, "k");
      const deletion = { kind: "put", id, value: undefined, contentType: "", context: form.context, w: "all" } as const;
      ask(scene, "n2", { ...deletion, operation: undefined, sloppy: false, ifAbsent: false, hops: 0 });
      write(scene, "n3", "put", { n: 1 }, form);
      for (const node of ["n1", "n2", "n3"]) {
        world.run(1_000);
        write(scene, node, "update", { node }, read(scene, node));
      }
      if (questions() !== 1) scene.report("no-acknowledged-write-lost", "a delete has gone without a decision");
      write(scene, "n2", "decide", { "": { node: "n3" } }, read(scene, "n2"));
      if (questions() !== 0) throw new WaitedInVain("the decision has not closed the question");
    },
  },
  {
    name: "a member that restarts before it has heard a new member's facts still takes writes of documents",
    play: (scene) => {
      const { world } = scene;
      // Without gossip from n4, nothing says which release it runs.
      const unheard = scene.hold({ from: "n4", kind: "gossip" });
      world.start("n4");
      scene.until("n1 knows of n4", () => world.node("n1")?.membership.memberTable.instanceOf("n4") !== undefined);
      world.crash("n4", "kill");
      unheard.drop();
      world.run(1_000);
      scene.restart("n1");
      world.run(1_000);
      const said = send(scene, "n1", { action: "update" }, { n: 1 }, read(scene, "n1"));
      if (said !== undefined) scene.report("documents-stay-writable", `an update was told ${said}`);
    },
  },
];
