/** Counts the frames that the members of a healthy cluster send for one request of the client that ships. */
import { allMessages, FrameParser, type Primitives } from "@kvorum/core";
import { connectOver, type Connected } from "./socket.js";
import { inVirtualTime, sleep } from "../applications/virtual-time.js";
import { LinkedWorld } from "../sites/linked-world.js";
import type { Site } from "../sites/site.js";
import { calmShape } from "../world/shape.js";

/**
 * `watched put`: a put while each member serves a watcher of another key of the bucket. `ticks`: those that a put causes
 * (decision 25). They are counted apart, because a member sends at most ten a second, however many writes it stores.
 */
export type CountedRequest = "get" | "put" | "patch" | "find" | "watched put" | "ticks";

type Request = (number: number) => Promise<unknown>;

const TICKS = new Set(["tick", "start-said"]);
/** Gossip and the comparison of Merkle trees go on at their own pace, also without clients. */
const BACKGROUND = new Set(["gossip", "compare", "compared", "branch", "branched", "recheck", "rechecked"]);
const BUCKET = "counted";
const DOCUMENTS = 200;
const PAGE = 20;
/** Requests come so seldom that none shares a frame with another. */
const PAUSE_MS = 20;
const REQUESTS = 250;
/** Until what earlier requests have caused is over. */
const REST_MS = 3_000;
const WATCH_WAIT_MS = 25_000;
const LIMIT_MS = 600_000;
const SEED = 1;

/** Replies to the client count too. */
export async function countFrames(primitives: Primitives, nodes: number): Promise<Record<CountedRequest, number>> {
  const world = new LinkedWorld(SEED, { primitives });
  const { timeline } = world;
  const site = world.addSite("a", { ...calmShape, nodes, partitions: 256, gossipIntervalMs: 1_000 });
  const members = new Set(site.names);
  const parser = new FrameParser(allMessages, primitives.text, site.network.options.frameBytesMax);
  let sent = { frames: 0, ticks: 0 };
  site.network.tap = ({ name }, frame) => {
    if (!members.has(name.slice(0, name.indexOf(">")))) return;
    parser.push(frame, ({ envelope }) => {
      const { kind } = envelope.message;
      if (!BACKGROUND.has(kind)) sent[TICKS.has(kind) ? "ticks" : "frames"]++;
    });
  };

  const sentFor = async (request: Request): Promise<typeof sent> => {
    await sleep(timeline, REST_MS);
    sent = { frames: 0, ticks: 0 };
    const open: Promise<unknown>[] = [];
    for (let number = 0; number < REQUESTS; number++) {
      open.push(request(number));
      await sleep(timeline, PAUSE_MS);
    }
    await Promise.all(open);
    return { frames: sent.frames / REQUESTS, ticks: sent.ticks / REQUESTS };
  };

  let counts: Record<CountedRequest, number> | undefined;
  const play = async (): Promise<void> => {
    while (!site.settled) await sleep(timeline, 200);
    const { get, put, patch, find } = await requestsOf(await connectOver(site, "client"));
    const framesFor = async (request: Request): Promise<number> => (await sentFor(request)).frames;
    const { frames, ticks } = await sentFor(put);
    const unwatched = { get: await framesFor(get), patch: await framesFor(patch), find: await framesFor(find) };
    for (const member of members) watchAt(site, member, "");
    counts = { ...unwatched, put: frames, ticks, "watched put": await framesFor(put) };
  };
  await inVirtualTime({ timeline, seed: SEED, limitMs: LIMIT_MS }, play);
  if (counts === undefined) throw new Error(`the requests to ${nodes} members have not ended`);
  return counts;
}

async function requestsOf({ kv }: Connected): Promise<Record<"get" | "put" | "patch" | "find", Request>> {
  await kv.configure(BUCKET, { indexes: { byRank: { paths: ["/rank"] } } });
  const documents = kv.documents<{ rank: number; visits: number }>(BUCKET);
  const keyOf = (number: number): string => `document-${number % DOCUMENTS}`;
  const put: Request = (number) => documents.put(keyOf(number), { rank: number % DOCUMENTS, visits: 0 });
  const find = async (number: number): Promise<void> => {
    let found = 0;
    for await (const _ of documents.find("byRank", { start: number % (DOCUMENTS - PAGE), limit: PAGE })) found++;
    if (found !== PAGE) throw new Error(`a page has ${found} documents instead of ${PAGE}`);
  };
  for (let number = 0; number < DOCUMENTS; number++) await put(number);
  return {
    put,
    find,
    get: (number) => documents.get(keyOf(number)),
    patch: (number) => documents.patch(keyOf(number), { visits: number + 1 }),
  };
}

/** Asks for one page after the other, until the run ends. */
function watchAt(site: Site, member: string, cursor: string): void {
  const scope = { bucket: BUCKET, key: `watched-at-${member}`, prefix: "" };
  const ask = { kind: "client-watch", ...scope, cursor, waitMs: WATCH_WAIT_MS } as const;
  site.request(`watcher-${member}`, member, ask, 2 * WATCH_WAIT_MS, (reply) => {
    if (reply?.kind !== "client-watched") throw new Error(`${member} does not serve its watcher`);
    watchAt(site, member, reply.cursor);
  });
}
