/** One mirror and one member's registrations, over a network that loses, delays and repeats messages, while topics come and go. */
import { expect, test } from "vitest";
import { idOf } from "../../../src/base/key-id.js";
import { Rng } from "../../../src/base/rng.js";
import { Moments } from "../../../src/node/watch/mirror.js";
import { LogMemory, nameOf, NoticeLog } from "../../../src/node/watch/notice-log.js";
import { TopicRegistrations } from "../../../src/node/watch/topic-registrations.js";
import { TopicMirror } from "../../../src/node/watch/topic-mirror.js";
import { TopicMap, topicOf } from "../../../src/node/watch/topics.js";
import { count } from "../../counts.js";
import { testPrimitives as primitives } from "../../primitives.js";
import { Timeline } from "../timeline.js";

const topicFor = (key: string, prefix: string): number => topicOf(primitives, { bucket: "b", key, prefix });

test("a key is covered by its own topic and by those of its prefixes, in a bucket of any kind", () => {
  const scopes = [":", ":é", ":éa", ":éab", ":x", "é:", "éa:", "éa:1", "éa:12", "éa:123", "éa:2"];
  const topics = new TopicMap<string>();
  for (const scope of scopes) topics.set(topicFor(...(scope.split(":") as [string, string])), scope);
  const covering = (id: Uint8Array) => topics.covering(id).map((topic) => topics.get(topic));
  for (const kind of ["plain", "consistent"] as const) {
    expect(covering(idOf(primitives, "b", "éa", kind))).toEqual([":", ":é", ":éa", "éa:"]);
    expect(covering(idOf(primitives, "b", "éa", kind, "12"))).toEqual([":", ":é", ":éa", "éa:", "éa:1", "éa:12"]);
  }
});

function pair(rng: Rng, { lossShare = 0, memberBytes = Infinity, mirrorBytes = Infinity }) {
  const timeline = new Timeline();
  const now = (): number => timeline.nowMs;
  const clock = { after: (ms: number, run: () => void) => timeline.after(ms, run), monotonicMs: now, wallMs: now };
  const environment = { clock, rng, primitives, self: "self" } as never;
  const network = { lossShare, questions: 0 };
  const send = (arrive: () => void): void => {
    if (!rng.chance(network.lossShare)) timeline.after(rng.chance(network.lossShare) ? rng.below(500) : 1, arrive);
  };
  const moments = new Moments();
  const log = new NoticeLog(new LogMemory(() => memberBytes), (notice) => member.dropped(notice));
  const room = { bytes: 0, bytesMax: Infinity, clear() {} };
  const tellDue = (): void => send(() => mirror.hurry(moments.next()));
  const member = new TopicRegistrations({ environment, boot: 1, room, tellDue }, log);
  const topics = new Set<number>();
  const nothing = (): void => {};
  const ask = (_: string, question: never, done: (reply: unknown) => void): (() => void) => {
    network.questions++;
    const arrive = () => member.handle(question, { name: "node", instance: 2 }, (reply) => send(() => done(reply)));
    send(arrive);
    if (rng.chance(network.lossShare)) send(arrive);
    return timeline.after(2_500, () => done({ kind: "lost" }));
  };
  const membership = { memberTable: { bootOf: () => 1 } };
  const memory = new LogMemory(() => mirrorBytes);
  const mirror = new TopicMirror(
    { environment, membership, moments, memory, ask, isStray: () => false, boot: 1 } as never,
    "member",
    1,
    {
      bucket: "b",
      topics: () => topics,
      beforeEntries: nothing,
      beforeReach: nothing,
      beforeRestart: nothing,
      afterReply: nothing,
    },
  );
  /** The number of each key's last write. */
  const written = new Map<string, number>();
  const write = (key: string): void => {
    const notice = { number: log.head + 1, id: idOf(primitives, "b", key, "plain"), bytes: 0 };
    member.noted(notice);
    log.append({ notice, name: nameOf(notice.id) });
    written.set(key, notice.number);
  };
  /** The keys with this prefix that the mirror says it has, and lacks. */
  const missing = (prefix: string, upTo: number): string[] =>
    [...written].flatMap(([key, number]) => {
      const isOwed = key.startsWith(prefix) && number <= upTo && mirror.follows(topicFor("", prefix), number - 1);
      const heard = isOwed && mirror.log.newestOf(nameOf(idOf(primitives, "b", key, "plain")));
      return isOwed && heard?.notice.number !== number ? [key] : [];
    });
  return { timeline, network, log, topics, mirror, write, missing };
}

test("I1371: a mirror has every notice that it says it has, and in the end all of its topics", () => {
  const prefixes = ["", "a", "a1", "a12", "b", "b2", "c", "c3"];
  for (let seed = 1; seed <= count(20, 2_000); seed++) {
    const rng = new Rng(seed);
    const { timeline, network, log, topics, mirror, write, missing } = pair(rng, {
      lossShare: rng.pick([0, 0.05, 0.3]),
      memberBytes: rng.pick([Infinity, 3_000]),
      mirrorBytes: rng.pick([Infinity, 2_000]),
    });
    for (let step = 0; step < 200; step++) {
      const topic = topicFor("", rng.pick(prefixes));
      if (rng.chance(0.5)) write(`${rng.pick(["a", "b", "c", "d"])}${rng.below(15)}`);
      else if (!topics.has(topic)) {
        topics.add(topic);
        mirror.add(topic);
      } else if (rng.chance(0.7) && topics.delete(topic)) mirror.remove(topic);
      else mirror.reach(topic, rng.below(log.head + 1));
      timeline.run(rng.pick([0, 0, 1, 1, 5, 300, 3_000]));
      const lacking = prefixes.flatMap((prefix) => missing(prefix, mirror.log.head));
      if (lacking.length > 0) expect.fail(`seed ${seed}, step ${step}: the mirror lacks ${lacking.join(", ")}`);
    }
    network.lossShare = 0;
    timeline.run(10_000);
    for (const prefix of prefixes.filter((each) => topics.has(topicFor("", each)))) {
      expect([seed, mirror.follows(topicFor("", prefix), log.head), missing(prefix, log.head)]).toEqual([
        seed,
        true,
        [],
      ]);
    }
  }
});

test("I1371: earlier notices and new topics that do not fit one message come in several", () => {
  const { timeline, network, topics, mirror, write, missing } = pair(new Rng(1), {});
  for (let at = 0; at < 10_000; at++) write(`k${at}`);
  timeline.run(100);
  const prefixes = ["k1", "k", ...Array.from({ length: 10_000 }, (_, at) => `other${at}`)];
  for (const topic of prefixes.map((prefix) => topicFor("", prefix))) {
    topics.add(topic);
    mirror.add(topic);
    mirror.reach(topic, 0);
  }
  network.questions = 0;
  timeline.run(60_000);
  expect(prefixes.filter((prefix) => !mirror.follows(topicFor("", prefix), 0))).toEqual([]);
  expect(missing("k", Infinity)).toEqual([]);
  // Five pages of notices, and two more lists of topics.
  expect(network.questions).toBe(7);
});
