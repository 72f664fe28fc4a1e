/** Scenarios of sessions that are extended while they are deleted, and of siblings that expire one after the other (I281, I282). */
import { touchOf, valued, valueStamp } from "@kvorum/core";
import type { Got, Message, PutCommand } from "@kvorum/core";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const BUCKET = "sessions";
const KEYS = ["a", "b", "c", "d"];
const TIMEOUT_MS = 5_000;

/** The judge follows values by the writes that they name, and a touch repeats one. So these clients are not in its history. */
class Sessions {
  constructor(
    readonly scene: Scene,
    conflicts: "siblings" | "lww",
  ) {
    let isSet = false;
    scene.world.node("n1")?.setBucketConfig(BUCKET, { conflicts }, ({ ok }) => (isSet = ok));
    const isKnown = (name: string): boolean => scene.world.node(name)?.bucketConfig(BUCKET).conflicts === conflicts;
    scene.until("all members know the bucket", () => isSet && scene.world.names.every(isKnown));
  }

  /** Returns at once. The returned function waits for the acknowledgement. */
  begin(node: string, key: string, write: Partial<PutCommand>): () => void {
    const { id } = this.scene.world.keyOf(BUCKET, key);
    const command = {
      kind: "put",
      id,
      value: undefined,
      contentType: "",
      context: new Uint8Array(),
      w: "one",
    } as const;
    let answer: Message | undefined;
    const put = { ...command, sloppy: false, ifAbsent: false, operation: undefined, hops: 0, ...write };
    this.scene.world.request("sessions", node, put, TIMEOUT_MS, (reply) => (answer = reply));
    return () => this.scene.until(`${key} is written`, () => answer?.kind === "put-done");
  }

  create(key: string, more: Partial<PutCommand> = {}): Got {
    this.begin("n1", key, { value: Uint8Array.of(1), w: "all", ...more })();
    return this.read("n1", key);
  }

  touch(node: string, key: string, { body, context }: Got): () => void {
    const touch = touchOf(valued(this.scene.clients.lens.state(body)));
    return this.begin(node, key, { value: Uint8Array.of(1), ttlSeconds: 3_600, context, touch });
  }

  read(node: string, key: string): Got {
    const { id } = this.scene.world.keyOf(BUCKET, key);
    const get = { kind: "get", id, r: "all", sloppy: false, local: false, hops: 0 } as const;
    let answer: Got | undefined;
    // The first attempt after a fault may use a connection that is broken.
    const ask = (): void =>
      this.scene.world.request("sessions", node, get, TIMEOUT_MS, (reply) => {
        if (reply?.kind === "got") answer = reply;
        else this.scene.world.after(100, ask);
      });
    ask();
    this.scene.until(`${key} is read`, () => answer !== undefined);
    return answer as Got;
  }

  expectDeleted(key: string): void {
    for (const node of this.scene.world.names) {
      if (valued(this.scene.clients.lens.state(this.read(node, key).body)).length === 0) continue;
      this.scene.report("a-touch-undoes-no-delete", `${node} shows ${key}, which was deleted and then only touched`);
    }
  }

  untilReaped(key: string): void {
    const { world } = this.scene;
    this.scene.until(`${key} is reaped`, () => world.names.every((name) => !world.stored(name, BUCKET, key)));
  }
}

export const touches: readonly Scenario[] = [
  ...(["siblings", "lww"] as const).map((conflicts): Scenario => ({
    name: `a delete wins over a touch that had not seen it, also across a partition and after reaping (${conflicts})`,
    play: (scene) => {
      const sessions = new Sessions(scene, conflicts);
      const rng = scene.world.rng("touches");
      for (const key of KEYS) {
        const read = sessions.create(key);
        const deleted = sessions.begin(rng.pick(scene.world.names), key, { context: read.context });
        scene.world.run(rng.below(5));
        sessions.touch(rng.pick(scene.world.names), key, read)();
        deleted();
        sessions.expectDeleted(key);
      }

      const read = sessions.create("split");
      const heal = scene.world.partition(["n1", "n2"], ["n3"], "both");
      sessions.begin("n1", "split", { context: read.context })();
      scene.world.run(100);
      sessions.touch("n3", "split", read)();
      scene.restart("n3");
      heal();
      scene.settle();
      sessions.expectDeleted("split");

      sessions.untilReaped("split");
      sessions.touch("n2", "split", read)();
      sessions.expectDeleted("split");
    },
  })),
  {
    name: "a reader learns that a sibling has expired which was newer than the one that it is shown",
    play: (scene) => {
      const sessions = new Sessions(scene, "siblings");
      sessions.create("k");
      scene.world.crash("n3", "kill");
      sessions.begin("n2", "k", { value: Uint8Array.of(2), ttlSeconds: 2, w: "quorum" })();
      scene.world.run(5_000);
      scene.world.start("n3");
      scene.settle();
      scene.world.run(5_000);
      for (const node of scene.world.names) {
        const { body, expiredStamp = 0 } = sessions.read(node, "k");
        if (valued(scene.clients.lens.state(body)).every((older) => valueStamp(older) < expiredStamp)) continue;
        scene.report("no-older-sibling-reappears", `${node} shows the older value of k as if it were the newest`);
      }
    },
  },
];
