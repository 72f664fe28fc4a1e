/** Scenarios of updates over HTTP, whose callers repeat a request without counting their attempts (decision 106). */
import { operationTag } from "@kvorum/core";
import type { Got, PutCommand } from "@kvorum/core";
import { PATCHED } from "../world/world.js";
import { ask, bytesOf, read } from "./documents.js";
import type { Scenario } from "./scenario.js";
import { type Scene, WaitedInVain } from "./scene.js";

/** All attempts of the update that `by` names are equal. */
function updateOf({ world }: Scene, by: string, from: Got): PutCommand {
  const command = {
    kind: "put",
    id: world.keyOf(PATCHED, "k").id,
    value: bytesOf(JSON.stringify({ [by]: 1 })),
    contentType: "application/json",
    context: from.context,
    document: { action: "update", attempt: "unknown" },
    w: undefined,
    sloppy: false,
    ifAbsent: false,
    hops: 0,
  } as const;
  return { ...command, operation: operationTag(world.primitives, by, command, 1) };
}

/** `done`, or the code of the failure. */
function send(scene: Scene, node: string, update: PutCommand): string {
  const reply = ask(scene, node, update);
  return reply?.kind === "put-done" ? "done" : reply?.kind === "failed" ? reply.failure.code : "no answer";
}

function begin(scene: Scene): { owners: [string, string, string]; ada: PutCommand; bob: PutCommand } {
  const owners = scene.clients.lens.owners(PATCHED, "k") as [string, string, string];
  const first = read(scene, owners[0]);
  return { owners, ada: updateOf(scene, "ada", first), bob: updateOf(scene, "bob", first) };
}

export const httpUpdates: readonly Scenario[] = [
  {
    name: "an update over HTTP that has lost is refused, although it was first sent to an owner that has fallen silent",
    play: (scene) => {
      const { owners, ada, bob } = begin(scene);
      const [owner, other, third] = owners;
      scene.world.partition([owner], [other, third], "both");
      const said = [send(scene, other, ada), send(scene, other, bob), send(scene, third, bob)].join();
      if (said !== "done,condition-failed,condition-failed")
        scene.report("updates-rebase", `two updates of one read, and a repetition, were told ${said}`);
    },
  },
  {
    name: "an update over HTTP that only a dead owner has stored does not run again",
    play: (scene) => {
      const { owners, ada, bob } = begin(scene);
      const [owner, other] = owners;
      const holds = (["store", "stores"] as const).map((kind) => scene.hold({ from: owner, kind }));
      scene.world.request("ada", owner, ada, 5_000, () => {});
      scene.until("the owner sends the new version", () => holds.some(({ count }) => count > 0));
      scene.world.crash(owner, "kill");
      for (const hold of holds) hold.drop();
      if (send(scene, other, bob) !== "done") throw new WaitedInVain("the other update was not taken");
      if (send(scene, other, ada) === "condition-failed")
        scene.report("nothing-takes-effect-twice", "an update that is done was told to run again");
    },
  },
  {
    name: "a late attempt of an update over HTTP is refused, although the owner that has refused its repetition is dead",
    play: (scene) => {
      const { owners, ada, bob } = begin(scene);
      const [owner, other] = owners;
      send(scene, owner, bob);
      send(scene, owner, ada);
      scene.world.crash(owner, "kill");
      const said = send(scene, other, ada);
      if (said !== "condition-failed")
        scene.report("nothing-refused-takes-effect", `a refused update was told ${said}`);
    },
  },
];
