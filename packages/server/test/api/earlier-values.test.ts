// tier: more
/**
 * Random writes, also concurrent and repeated ones, replace and remove recognizable values. No byte that a reader then receives has one (I1775). That no
 * hash of one is sent either is tested in core's readers-states.test.ts.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, json, type Kvorum } from "@kvorum/client";
import { open } from "kvorum";
import { afterAll, expect, test, vi } from "vitest";
import { MemoryStore, until } from "../../../client/test/offline/device.js";
import { Rng } from "../../../core/src/base/rng.js";
import { count } from "../../../core/test/counts.js";
import { runCli } from "../cli/run-cli.js";

const data = await mkdtemp(join(tmpdir(), "kvorum-earlier-"));
const node = await open({ data, listen: "127.0.0.1:0", http: "127.0.0.1:0", partitions: 64 });
const url = `http://${node.http}`;
const writer = await connect(node.address as string, { timeout: 60_000 });
const merge = { "/tags": "set", "/notes": "text" } as const;
await writer.configure("people", { ordered: true, merge, indexes: { byKey: { paths: ["/key"] } } });
await vi.waitUntil(async () => (await (await fetch(`${url}/v1/indexes/people`)).json()).indexes[0].ready, 60_000);
afterAll(async () => {
  await writer.close();
  await node.close();
  await rm(data, { recursive: true, force: true });
});

type Held = { value?: unknown };
type Person = Record<string, unknown> & { key: string };

/** Also finds them in base64, as HTTP and exports have change records. */
function secretsIn(text: string): Set<string> {
  const decoded = (text.match(/[\w+/-]{12,}/g) ?? []).flatMap((word) =>
    [0, 1, 2, 3].map((from) => Buffer.from(word.slice(from), "base64").toString("latin1")),
  );
  return new Set([text, ...decoded].flatMap((each) => each.match(/SECRET\d{5}/g) ?? []));
}

/** All bytes that this process, and so the node, sends to any socket while `read` runs. */
async function sentDuring(read: () => Promise<unknown>): Promise<string> {
  const chunks: Buffer[] = [];
  const sockets = Socket.prototype as Required<Socket>;
  const { _write, _writev } = sockets;
  const spies = [
    vi.spyOn(sockets, "_write").mockImplementation(function (this: Socket, chunk, encoding, done) {
      chunks.push(Buffer.from(chunk));
      _write.call(this, chunk, encoding, done);
    }),
    vi.spyOn(sockets, "_writev").mockImplementation(function (this: Socket, all, done) {
      chunks.push(...all.map(({ chunk }) => Buffer.from(chunk)));
      _writev.call(this, all, done);
    }),
  ];
  await read().finally(() => spies.forEach((spy) => spy.mockRestore()));
  return Buffer.concat(chunks).toString("latin1");
}

class Writes {
  #secrets = 10_000;
  readonly #rng: Rng;
  readonly #item: { key: string; sort: string };

  constructor(
    readonly key: string,
    seed: number,
  ) {
    this.#rng = new Rng(seed);
    this.#item = { key, sort: "s" };
  }

  #secret = (): string => `SECRET${++this.#secrets}`;

  #fresh(): Person {
    const secret = this.#secret;
    return {
      key: this.key,
      lasting: secret(),
      salary: secret(),
      health: { diagnosis: secret(), [secret()]: true },
      tags: [secret(), secret()],
      visits: [secret(), secret()],
      phones: [{ id: secret(), number: secret() }, { id: secret() }],
      notes: `${secret()}\n${secret()}\n`,
    };
  }

  #edited(person: Person): Person {
    const field = this.#rng.pick(["salary", "health", "tags", "visits", "phones", "notes"]);
    const { [field]: value, ...others } = person;
    const fresh = this.#fresh()[field];
    const shortened = Array.isArray(value) ? value.slice(1) : typeof value === "string" ? value.slice(12) : value && {};
    const grown = Array.isArray(value) ? [...(fresh as unknown[]), ...value] : fresh;
    return this.#rng.pick([
      others,
      ...[fresh, shortened, grown].map((each) => ({ ...person, [field]: each })),
    ]) as Person;
  }

  /** One write, in one of the ways that programs have. */
  async step(): Promise<void> {
    const item = this.#item;
    const people = writer.documents<Person>("people");
    const read = await people.get(item);
    if (read === undefined) return void (await people.put(item, this.#fresh()));
    const edited = this.#edited(read.value);
    const send = async (method: string, query: string, body: object, headers: object) => {
      const asked = { method, body: JSON.stringify(body), headers: { "content-type": "application/json", ...headers } };
      expect((await fetch(`${url}/v1/kv/people/${this.key}?sort=s${query}`, asked)).ok).toBe(true);
    };
    const race = async (): Promise<void> => {
      const other = await people.get(item);
      await people.put(item, edited, { base: read });
      await people.put(item, this.#edited(read.value), { base: other });
    };
    await this.#rng.pick([
      () => people.update(item, () => edited),
      () => people.put(item, edited),
      () => people.put(item, edited, { context: read.context }),
      () => people.put(item, edited, { base: read }),
      () => people.patch(item, { salary: null, health: { diagnosis: this.#secret() } }, { mergePatch: true }),
      () => people.delete(item),
      () => send("PUT", "&siblings=document", edited, { "kvorum-context": read.context }),
      () => send("PUT", "", edited, { "kvorum-context": "current" }),
      async () => {
        const bucket = writer.bucket("people", { codec: json() });
        await bucket.put(item, edited, { context: (await bucket.getSiblings(item)).context });
      },
      race,
      race,
      async () => {
        await race();
        await people.put(item, edited, { base: read });
      },
      async () => {
        await race();
        await this.settle();
      },
      async () => {
        await people.patch(item, { views: this.#secrets });
        await people.put(item, edited, { base: read });
      },
      async () => {
        await people.patch(item, { views: this.#secrets });
        for (let times = 0; times < 2; times++)
          await send("PUT", "&siblings=document", edited, { "kvorum-context": read.context });
      },
    ])();
  }

  /** Resolves the conflicts, and returns the secrets that the document still has. Its reads write nothing back. */
  async settle(): Promise<Set<string>> {
    const people = writer.documents<Person>("people");
    const headers = { accept: "application/vnd.kvorum+json", prefer: "write-back=false" };
    const answer = await fetch(`${url}/v1/kv/people/${this.key}?sort=s&siblings=document`, { headers });
    const { merged, paths } = await answer.json();
    if (answer.status === 404) await people.put(this.#item, this.#fresh());
    else if (paths.length === 0) return secretsIn(JSON.stringify(merged));
    else await people.decide(this.#item, { [paths[0].path]: this.#rng.pick<Held>(paths[0].candidates).value });
    return this.settle();
  }
}

/** Gives a watch something to report. */
async function nudge(key: string): Promise<void> {
  const headers = { "content-type": "application/merge-patch+json" };
  await fetch(`${url}/v1/kv/people/${key}?sort=s`, { method: "PATCH", headers, body: `{"at":${performance.now()}}` });
}

async function untilChange(key: string, events: AsyncIterable<{ readonly type: string }>): Promise<void> {
  for await (const { type } of events) {
    if (type === "change") return;
    await nudge(key);
  }
}

async function all(found: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of found);
}

function readersOf(key: string): Record<string, () => Promise<string>> {
  const item = { key, sort: "s" };
  const calls: Record<string, (people: ReturnType<Kvorum["documents"]>) => Promise<unknown>> = {
    get: (people) => people.get(item),
    list: (people) => all(people.entries({ prefix: key })),
    range: (people) => all(people.collection(key).range()),
    find: (people) => all(people.find("byKey", { equal: [key] })),
    watch: (people) => untilChange(key, people.watch({ key })),
    subscribe: async (people) => {
      const stop = new AbortController();
      await people.subscribe("reader", () => stop.abort(), { key, signal: stop.signal });
      await people.unsubscribe("reader");
    },
  };
  const readers: ReturnType<typeof readersOf> = {};
  for (const [way, seed] of Object.entries({ TCP: node.address as string, WebSocket: url }))
    for (const [name, call] of Object.entries(calls))
      readers[`${name} over ${way}`] = async () => {
        const kv = await connect(seed, { timeout: 60_000 });
        const sent = await sentDuring(() => call(kv.documents("people")));
        await kv.close();
        return sent;
      };
  const paths = [
    `kv/people/${key}?sort=s&`,
    `kv/people?values=true&prefix=${key}&`,
    `ranges/people/${key}?`,
    `indexes/people/byKey?equal=${encodeURIComponent(JSON.stringify([key]))}&`,
  ];
  for (const path of paths.flatMap((each) => [each, `${each}siblings=document`]))
    readers[path] = async () =>
      (await fetch(`${url}/v1/${path}`, { headers: { accept: "application/vnd.kvorum+json" } })).text();
  readers["watch over HTTP"] = async () => {
    let text = "";
    for await (const chunk of (await fetch(`${url}/v1/watch/people?key=${key}`)).body as AsyncIterable<Uint8Array>) {
      if (/SECRET.*\n\n/s.test((text += Buffer.from(chunk).toString()))) break;
      await nudge(key);
    }
    return text;
  };
  for (const query of ["", "?siblings=document"])
    readers[`a subscription over HTTP${query}`] = async () => {
      const path = `${url}/v1/subscriptions/people/reader`;
      await fetch(path, { method: "PUT", body: JSON.stringify({ key }) });
      let text = "";
      while (!text.includes("SECRET"))
        text += await (await fetch(`${path}/changes${query}`, { method: "POST" })).text();
      await fetch(path, { method: "DELETE" });
      return text;
    };
  readers["a local copy"] = async () => {
    const offline = new MemoryStore();
    const kv = await connect(url, { offline, timeout: 60_000 });
    const editor = kv.documents("people").edit(item);
    await until(() => expect(editor.status).toBe("saved"));
    await kv.close();
    return Buffer.concat([...offline.data.values()]).toString("latin1");
  };
  readers["an export"] = async () =>
    (await runCli(["export", "people", "--prefix", key, "--siblings", "all", "--url", url])).out;
  return readers;
}

test.each(Array.from({ length: count(8, 300) }, (_, at) => at + 1))("seed %i", { timeout: 120_000 }, async (seed) => {
  const writes = new Writes(`key-${seed}-`, seed);
  for (let left = 3 * (1 + (seed % 8)); left > 0; left--) await writes.step();
  const held = [...(await writes.settle())].sort();
  // Each reader must get the current values, which shows that the search works.
  for (const [name, read] of Object.entries(readersOf(writes.key)))
    expect([name, [...secretsIn(await read())].sort()]).toEqual([name, held]);
});

test.each(Array.from({ length: count(2, 50) }, (_, at) => at + 1))(
  "I2752: the list of subscriptions quotes no earlier value, seed %i",
  { timeout: 120_000 },
  async (seed) => {
    const writes = new Writes(`failing-${seed}-`, seed);
    const people = writer.documents("people");
    const listed = async () => [...secretsIn((await runCli(["subscriptions", "people", "--url", url])).out)];
    const fail = (change: object): never => {
      throw new Error(`cannot mail ${[...secretsIn(JSON.stringify(change))].join()}`);
    };
    const stop = new AbortController();
    const working = people.subscribe("mailer", fail, { key: writes.key, signal: stop.signal, onError: () => {} });
    for (let left = 6; left > 0; left--) await writes.step();
    const quoted = await writes.settle();
    await vi.waitUntil(async () => (await listed()).some((secret) => quoted.has(secret)), 60_000);
    stop.abort();
    await working;
    await people.put({ key: writes.key, sort: "s" }, { key: writes.key });
    expect(await listed()).toEqual([]);
    await people.unsubscribe("mailer");
  },
);
