/** Scenarios of retries whose first attempt has left no version, because it had no effect (I954). */
import { idOf, operationTag, type GetCommand, type Message, type PutCommand } from "@kvorum/core";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

/** The judge does not know this bucket, so each scenario says what its key must hold. */
const BUCKET = "settled";
const NOTHING = new Uint8Array();

/** The first request after a restart finds its connection broken, and is sent again. */
function ask(scene: Scene, node: string, command: GetCommand | PutCommand, triesLeft = 3): Message | undefined {
  const replies: (Message | undefined)[] = [];
  scene.world.request("retrier", node, command, 3_000, (reply) => replies.push(reply));
  scene.until("an answer", () => replies.length > 0);
  return replies[0] ?? (triesLeft > 1 ? ask(scene, node, command, triesLeft - 1) : undefined);
}

const idIn = ({ world }: Scene): Uint8Array => idOf(world.primitives, BUCKET, "k", "plain");

/** Sends the first attempt of a write, which deletes if it has no value. The result sends a retry, which must get the same answer. */
function write(scene: Scene, value: string | undefined, ifAbsent = false): (node: string) => void {
  const { primitives } = scene.world;
  const bytes = value === undefined ? undefined : Buffer.from(value);
  const put = { kind: "put", id: idIn(scene), value: bytes, contentType: "", context: NOTHING } as const;
  const send = (node: string, attempt: number): string | undefined => {
    const operation = operationTag(primitives, value ?? "delete", put, attempt);
    const reply = ask(scene, node, { ...put, w: undefined, sloppy: false, ifAbsent, hops: 0, operation });
    return reply?.kind === "failed" ? reply.failure.code : reply?.kind;
  };
  const first = send("n1", 1);
  return (node) => {
    const again = send(node, 2);
    if (again !== first) scene.report("a-retry-is-the-same-write", `a write got ${first}, and its retry ${again}`);
  };
}

function demandValue(scene: Scene, wanted: string): void {
  const id = idIn(scene);
  const reply = ask(scene, "n2", { kind: "get", id, r: undefined, sloppy: false, local: false, hops: 0 });
  const body = reply?.kind === "got" ? reply.body : undefined;
  const siblings = body?.length ? scene.clients.lens.state(body).siblings : [];
  const found = body && siblings.map(({ value }) => Buffer.from(value).toString()).join("");
  if (found !== wanted) scene.report("nothing-takes-effect-twice", `the key has "${found}", not "${wanted}"`);
}

function cutAllPower(scene: Scene): void {
  const { world } = scene;
  for (const name of world.names) world.crash(name, "power");
  for (const name of world.names) world.start(name);
  scene.settle();
  world.run(3_000);
}

export const settledWrites: readonly Scenario[] = [
  {
    name: "a delete finds nothing, all lose their power, and another client puts: the retried delete leaves the put",
    play: (scene) => {
      const retry = write(scene, undefined);
      cutAllPower(scene);
      write(scene, "later");
      scene.world.crash("n1", "kill");
      retry("n3");
      demandValue(scene, "later");
    },
  },
  {
    name: "a put is refused because the key exists, and the key is deleted: the retried put is refused too",
    play: (scene) => {
      write(scene, "taken");
      const retry = write(scene, "refused", true);
      write(scene, undefined);
      retry("n2");
      demandValue(scene, "");
    },
  },
];
