/** Scenarios in which programs count with `n + 1` while a member stops, starts, joins or leaves (I912 to I915). */
import { live, operationTag, showDocument } from "@kvorum/core";
import type { Got, Message } from "@kvorum/core";
import { PATCHED } from "../world/world.js";
import type { Scenario } from "./scenario.js";
import { type Scene, WaitedInVain } from "./scene.js";

const TIMEOUT_MS = 5_000;
/** Between two members that could not take a request. */
const PAUSE_MS = 5;

/** Programs that update one document without a rule, each through its own member while that takes requests. */
class Counting {
  acknowledged = 0;
  #calls = 0;
  #running = 0;
  #goesOn = false;

  constructor(
    readonly scene: Scene,
    readonly key = "k",
  ) {}

  get owners(): [string, string, string] {
    return this.scene.clients.lens.owners(PATCHED, this.key) as [string, string, string];
  }

  /** Counts through these members until `change` has returned, and for a moment before and after. */
  during(members: readonly string[], change: () => void): void {
    this.#goesOn = true;
    for (const member of members) this.begin(member);
    this.#untilMore();
    change();
    this.#untilMore();
    this.#goesOn = false;
    this.finish();
  }

  read(): Got {
    const found: Got[] = [];
    this.#read("reader", this.owners[1], (got) => found.push(got));
    this.scene.until("the document is read", () => found.length > 0);
    return found[0] as Got;
  }

  /** Starts a program, which reads first unless it has read already. Outside of {@link during}, it makes one update. */
  begin(member: string, from?: Got): void {
    this.#running++;
    const write = (got: Got): void => this.#write(member, member, got, `call-${++this.#calls}`, 1);
    if (from === undefined) this.#read(`via-${member}`, member, write);
    else write(from);
  }

  finish(): void {
    this.scene.until("all updates are done", () => this.#running === 0);
  }

  /** The count that a reader gets, and the updates that the running members know to have been merged. */
  result(): { n: number; merged: number } {
    const { world } = this.scene;
    const n = this.#countIn(this.read());
    const merged = world.names.reduce((sum, name) => sum + (world.node(name)?.stats().mergedUpdates ?? 0), 0);
    return { n, merged };
  }

  demandExact(): void {
    const { n, merged } = this.result();
    if (n !== this.acknowledged || merged > 0)
      this.scene.report("updates-rebase", `${this.acknowledged} updates have counted ${n}, and ${merged} were merged`);
  }

  #untilMore(): void {
    const wanted = this.acknowledged + 3;
    this.scene.until("updates go on", () => this.acknowledged >= wanted);
  }

  #countIn({ body }: Got): number {
    const { clients, world } = this.scene;
    const shown = body.length === 0 ? undefined : showDocument(live(clients.lens.state(body), 0), {}, world.primitives);
    return Number((shown?.value as { n: unknown } | undefined)?.n ?? 0);
  }

  #read(client: string, member: string, done: (got: Got) => void): void {
    const { world } = this.scene;
    const { id } = world.keyOf(PATCHED, this.key);
    const get = { kind: "get", id, r: undefined, sloppy: true, local: false, hops: 0, lostForMs: 0 } as const;
    world.request(client, member, get, TIMEOUT_MS, (reply) =>
      reply?.kind === "got" ? done(reply) : this.#elsewhere(member, (next) => this.#read(client, next, done)),
    );
  }

  #write(home: string, member: string, from: Got, call: string, attempt: number): void {
    const { world } = this.scene;
    const put = {
      kind: "put",
      id: world.keyOf(PATCHED, this.key).id,
      value: Uint8Array.from(`{"n":${this.#countIn(from) + 1}}`, (ascii) => ascii.charCodeAt(0)),
      contentType: "application/json",
      context: from.context,
      ttlSeconds: 0,
      document: { action: "update", read: from.body, isImmediate: true },
      w: undefined,
      sloppy: true,
      ifAbsent: false,
      hops: 0,
    } as const;
    const answered = (reply: Message | undefined): void => {
      const failure = reply?.kind === "failed" ? reply.failure : undefined;
      if (reply?.kind !== "put-done" && failure?.code !== "condition-failed") {
        const counted = failure?.effect === "none" ? attempt : attempt + 1;
        return this.#elsewhere(member, (next) => this.#write(home, next, from, call, counted));
      }
      this.#running--;
      if (failure === undefined) this.acknowledged++;
      if (failure !== undefined || this.#goesOn) this.begin(home);
    };
    const operation = operationTag(world.primitives, `${this.key}/${call}`, put, attempt);
    world.request(`via-${home}`, member, { ...put, operation }, TIMEOUT_MS, answered);
  }

  #elsewhere(member: string, ask: (next: string) => void): void {
    const { names, timeline } = this.scene.world;
    timeline.after(PAUSE_MS, () => ask(names[(names.indexOf(member) + 1) % names.length] as string));
  }
}

function stop(scene: Scene, member: string): void {
  scene.world.stop(member);
  scene.until(`${member} has stopped`, () => !scene.world.member(member).isRunning);
}

function start(scene: Scene, member: string): void {
  scene.world.start(member);
  scene.until(`${member} is ready`, () => scene.world.node(member)?.ready() === true);
}

/** Sends an update of one read to each of these members. For a while, no owner is sent what another has written. */
function race(
  scene: Scene,
  counting: Counting,
  members: readonly string[],
  from = counting.read(),
  between?: () => void,
): void {
  const holds = (["store", "stores"] as const).map((kind) => scene.hold({ kind }));
  for (const member of members) {
    counting.begin(member, from);
    scene.world.run(20);
    between?.();
  }
  for (const held of holds) held.release();
  counting.finish();
}

/** The first owner of a key for a member: the one that it reads from now, and the one that its ring names. */
function firstOwners({ world }: Scene, member: string, key: string): [now?: string, target?: string] {
  const node = world.node(member);
  const { partition } = world.keyOf(PATCHED, key);
  return node ? [node.placement(partition).reads[0] as string, node.ring.owners(partition)[0] as string] : [];
}

/** A key that is about to get another first owner. */
function keyMoving(scene: Scene, isWanted: (from?: string, to?: string) => boolean): string {
  const keys = Array.from({ length: 1_000 }, (_, at) => `k${at}`);
  const key = keys.find((each) => isWanted(...firstOwners(scene, "n1", each)));
  if (key === undefined) throw new WaitedInVain("no key gets another first owner");
  return key;
}

/** The next first owner takes over, and the former one has not heard of that when it gets an update. */
function handOver(scene: Scene, counting: Counting): void {
  const [from = "", to = ""] = firstOwners(scene, "n1", counting.key);
  const { partition } = scene.world.keyOf(PATCHED, counting.key);
  const phaseAt = (member: string): number | undefined => scene.world.node(member)?.placement(partition).phase;
  const read = counting.read();
  scene.until("the hand-over begins", () => phaseAt(from) === 1);
  scene.until("the next owner reads", () => phaseAt(to) === 2);
  const unheard = scene.hold({ to: from, kind: "owners" });
  race(scene, counting, [from, to], read);
  unheard.release();
  counting.during([from, to], () => scene.until("it is over", () => phaseAt(to) === 3));
}

export const plannedChanges: readonly Scenario[] = [
  {
    name: "no update is lost while its first owner stops, and ends a write",
    play: (scene) => {
      const counting = new Counting(scene);
      const [first, second] = counting.owners;
      race(scene, counting, [first, second], counting.read(), () => scene.world.stop(first));
      counting.demandExact();
    },
  },
  {
    name: "no update is lost while its first owner stops, and closes its connections",
    play: (scene) => {
      const { world } = scene;
      const counting = new Counting(scene);
      const [first, second] = counting.owners;
      const outdated = counting.read();
      race(scene, counting, [first, second], outdated);
      world.stop(first);
      for (let sent = 0; world.member(first).isRunning && sent < 20; sent++) {
        for (const member of [first, second]) counting.begin(member, outdated);
        world.run(0.5);
      }
      counting.finish();
      counting.demandExact();
    },
  },
  {
    name: "no update is lost while its first owner starts, and seems down to the second",
    play: (scene) => {
      const counting = new Counting(scene);
      const [first, second] = counting.owners;
      stop(scene, first);
      scene.until("it seems down", () => scene.seesDown(second, first));
      race(scene, counting, [second]);
      const unheard = scene.hold({ to: second, kind: "gossip" });
      start(scene, first);
      race(scene, counting, [first, second]);
      unheard.drop();
      counting.demandExact();
    },
  },
  {
    name: "no update is lost while every member restarts in turn",
    shape: { nodes: 4 },
    play: (scene) => {
      const counting = new Counting(scene);
      counting.during(scene.world.names, () => {
        for (const member of scene.world.names) {
          stop(scene, member);
          start(scene, member);
        }
      });
      counting.demandExact();
    },
  },
  {
    name: "no update is lost while a member joins and becomes its first owner",
    play: (scene) => {
      const { world } = scene;
      world.start("n4");
      scene.until("n1 knows of n4", () => world.node("n1")?.ring.members.length === 4);
      const counting = new Counting(
        scene,
        keyMoving(scene, (_, to) => to === "n4"),
      );
      handOver(scene, counting);
      counting.demandExact();
    },
  },
  {
    name: "no update is lost while its first owner leaves",
    shape: { nodes: 4 },
    play: (scene) => {
      const { world } = scene;
      world.leave("n2", "n1");
      scene.until("n1 knows of it", () => world.node("n1")?.membership.status("n2") === "leaving");
      const counting = new Counting(
        scene,
        keyMoving(scene, (from) => from === "n2"),
      );
      handOver(scene, counting);
      counting.during(world.names, () => scene.until("n2 has left", () => !world.member("n2").isRunning));
      counting.demandExact();
    },
  },
  {
    name: "updates that both sides of a split have taken are counted as merged, and later ones are exact",
    shape: { nodes: 4 },
    play: (scene) => {
      const { world } = scene;
      const counting = new Counting(scene);
      const [first, second, third] = counting.owners;
      race(scene, counting, [first]);
      world.partition(
        [second, third],
        world.names.filter((name) => name !== second && name !== third),
        "both",
      );
      race(scene, counting, [first, second]);
      world.healAll();
      scene.settle();
      scene.until("the merge is counted", () => counting.result().merged > 0);
      race(scene, counting, [first, second]);
      const { n } = counting.result();
      if (n !== counting.acknowledged - 1)
        scene.report("updates-rebase", `${counting.acknowledged} updates have counted ${n}`);
    },
  },
];
