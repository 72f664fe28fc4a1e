/** Changes on their way into a stream while proposers and appenders fail. Each plays with all members, because a shard's owners follow from a hash. */
import { intentsOf } from "../check/consistent/judge.js";
import { leapAhead } from "./clocks.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";

const MEMBERS = ["n1", "n2", "n3"];
const shape = { streams: true };

/** A key of the shard `even` whose proposer is this member. */
function keyAt({ registers }: Scene, member: string): string {
  for (let at = 0; ; at += 2) if (registers.owners(`k-${at}`)[0] === member) return `k-${at}`;
}

function othersOf(member: string): string[] {
  return MEMBERS.filter((each) => each !== member);
}

function restartAll(scene: Scene): void {
  for (const each of MEMBERS) scene.world.crash(each, "power");
  for (const each of MEMBERS) scene.world.start(each);
  scene.until("all members", () => MEMBERS.every((each) => scene.world.isUp(each)));
}

export const streams: readonly Scenario[] = [
  {
    name: "a change that no majority has voted for is not in the stream",
    shape,
    play: (scene) => {
      const { registers, world } = scene;
      for (const member of MEMBERS) {
        const key = keyAt(scene, member);
        registers.put(member, key);
        world.run(50);
        const votes = othersOf(member).map((to) => scene.hold({ from: member, to, kind: "accepts" }));
        const lost = registers.begin(member, { key, action: "put" }, { timeoutMs: 100 });
        registers.wait(lost);
        registers.put(othersOf(member)[0] as string, key, { timeoutMs: 3_000 });
        for (const held of votes) held.release();
        world.run(6_000);
      }
    },
  },
  {
    name: "a change that is in the stream and still in its outbox is not appended again when all members have restarted",
    shape,
    play: (scene) => {
      const { registers, world } = scene;
      for (const member of MEMBERS) {
        registers.put(member, keyAt(scene, member));
        world.run(50);
        const answers = othersOf(member).map((from) => scene.hold({ from, to: member, kind: "appended" }));
        registers.put(member, keyAt(scene, member));
        restartAll(scene);
        for (const held of answers) held.release();
        // This moves the anchor past the change, so the next appender does not read its page.
        registers.put(member, keyAt(scene, othersOf(member)[0] as string), { attempts: 5 });
        restartAll(scene);
        world.run(6_000);
      }
    },
  },
  {
    name: "two members that append at once, and a proposer that dies before it has published, lose no change",
    shape,
    play: (scene) => {
      const { registers, world } = scene;
      for (const member of MEMBERS) {
        const [other = "", third = ""] = othersOf(member);
        registers.put(member, keyAt(scene, member));
        const appends = othersOf(member).map((from) => scene.hold({ from, to: member, kind: "append" }));
        registers.put(other, keyAt(scene, other));
        world.run(5_000);
        registers.put(member, keyAt(scene, member));
        registers.put(other, keyAt(scene, other));
        registers.put(third, keyAt(scene, third));
        scene.restart(third, "kill");
        for (const held of appends) held.release();
        world.run(11_000);
      }
    },
  },
  {
    name: "a published change leaves its outbox also while the expiry of its value is in doubt",
    shape,
    play: (scene) => {
      const { registers, world } = scene;
      const answers = scene.hold({ kind: "appended" });
      for (const member of MEMBERS) registers.put(member, keyAt(scene, member), { ttlSeconds: 600 });
      scene.until("a change is published", () => answers.count > 0);
      leapAhead(scene);
      scene.until("it is still in its outbox", () => intentsOf(world, true).length > 0);
      answers.release();
      scene.until("the outboxes are empty", () => intentsOf(world, true).length === 0);
    },
  },
];
