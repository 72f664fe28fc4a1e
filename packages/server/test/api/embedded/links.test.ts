// tier: more
/** The life of a till: an embedded node without a port, which calls a head office (I655, I656). */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { cp } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { ConfigError, type EmbeddedKvorum, type LinkOptions } from "kvorum";
import { inCalls } from "../../../src/api/embedded/link-words.js";
import { Sites } from "./sites.js";

const sites = new Sites();
/** Accepts connections, and never answers. */
const silent = createServer((socket) => socket.on("error", () => {}).resume());
beforeAll(() => Promise.all([sites.start(), once(silent.listen(0, "127.0.0.1"), "listening")]));
afterAll(() => sites.close().finally(() => silent.close()));

const SUM = { merge: { "/stock": "sum" } } as const;
const offline = (link: LinkOptions): LinkOptions => ({
  ...link,
  to: `127.0.0.1:${(silent.address() as AddressInfo).port}`,
});
const till = (folder: string, hq: LinkOptions): Promise<EmbeddedKvorum> => sites.open(folder, { links: { hq } });
const valueOf = async (kv: EmbeddedKvorum, bucket: string, key: string): Promise<unknown> =>
  (await kv.documents(bucket).get(key))?.value;
const reaches = (kv: EmbeddedKvorum, state: string): Promise<void> =>
  vi.waitFor(async () => expect(await kv.links.list()).toMatchObject([{ state }]), { timeout: 30_000 });
const failure = (code: string, words = ""): object => ({ code, message: expect.stringContaining(words) });

test.concurrent("a till counts offline from its first start, through restarts, and a new address brings it all over", async () => {
  const prepare = (kv: EmbeddedKvorum) =>
    Promise.all([kv.configure("stock", SUM), kv.configure("sales", { ordered: true })]);
  await prepare(sites.hq);
  await sites.hq.documents("stock").patch("pen", { increment: { "/stock": 1_000 } });
  const link = await sites.invite("counting", ["stock", "sales"]);
  for (let day = 0; day < 3; day++) {
    const kv = await till("counting", offline(link));
    await prepare(kv);
    for (let sale = 0; sale < 20; sale++) await kv.documents("stock").patch("pen", { increment: { "/stock": -1 } });
    await kv.documents("sales").collection("pen").put(`day ${day}`, 20);
    expect(await kv.links.list()).toMatchObject([{ name: "hq", buckets: ["sales", "stock"], syncedAt: null }]);
    await kv.close();
  }
  const online = await till("counting", link);
  await online.links.wait("hq");
  for (const kv of [online, sites.hq])
    expect(await kv.documents("stock").get("pen")).toMatchObject({ value: { stock: 940 }, questions: [] });
  expect((await sites.hq.documents("sales").collection("pen").get("day 2"))?.value).toBe(20);
  await online.close();

  const omitting = await sites.open("counting");
  await prepare(omitting);
  const watch = omitting.documents("stock").watch();
  await watch.next();
  await sites.hq.documents("stock").put("ink", { stock: 3 });
  let event = (await watch.next()).value;
  // The write-back of the merged count may still arrive.
  while (event?.key === "pen") event = (await watch.next()).value;
  expect(event).toMatchObject({ key: "ink", value: { stock: 3 } });
  await watch.return();
  await expect(omitting.deleteBucket("stock")).rejects.toMatchObject(failure("bucket-linked", 'kv.links.remove("hq")'));
  await omitting.links.remove("hq");
  expect([await omitting.links.list(), await valueOf(omitting, "stock", "ink")]).toEqual([[], { stock: 3 }]);
});

test.concurrent("I1200: a till's declaration adds its rules offline, and only its indexes once the link decides the rules", async () => {
  await sites.hq.documents("declared", SUM).patch("pen", { increment: { "/stock": 10 } });
  const link = await sites.invite("declaring", ["declared"]);
  const first = await till("declaring", offline(link));
  await first.documents("declared", SUM).patch("pen", { increment: { "/stock": -1 } });
  await first.close();
  const kv = await till("declaring", link);
  await kv.links.wait("hq");
  const indexes = { byStock: { paths: ["/stock"] } };
  const stock = kv.documents("declared", { merge: { ...SUM.merge, "/sold": "sum" }, indexes, timeout: 60_000 });
  await stock.patch("pen", { increment: { "/stock": -1 } });
  expect(await stock.find("byStock", { equal: [8] }).toArray()).toMatchObject([{ key: "pen" }]);
  expect((await kv.configuration("declared")).merge).toEqual(SUM.merge);
});

test.concurrent.each(["before", "after"])(
  "merge: true does not hide a folder from %s the link was made",
  async (name) => {
    const link = { ...(await sites.invite(name)), merge: true };
    const first = await (name === "before" ? sites.open(name) : till(name, offline(link)));
    await first.documents(name).put("old", 1);
    await first.close();
    await cp(sites.folder(name), sites.folder(`${name}-copy`), { recursive: true });
    const second = await till(name, link);
    await second.documents(name).put("later", 2);
    await second.links.wait("hq");
    expect(await valueOf(sites.hq, name, "old")).toBe(1);
    await second.close();

    const copy = await till(`${name}-copy`, link);
    await copy.documents(name).put("unsent", 3);
    await reaches(copy, "diverged");
    const advice = failure("link-refused", '`kv.links.resync("hq", { merge: true })`');
    await expect(copy.links.wait("hq", { timeout: 1 })).rejects.toMatchObject(advice);
    await expect(copy.links.resync("hq")).rejects.toMatchObject(advice);
    expect((await copy.links.list())[0]?.reason).toContain("kv.links.remove");
    expect(await valueOf(sites.hq, name, "unsent")).toBeUndefined();
    await copy.links.resync("hq", { merge: true });
    await copy.links.wait("hq");
    expect([await valueOf(sites.hq, name, "unsent"), await valueOf(copy, name, "later")]).toEqual([3, 2]);
  },
);

test.concurrent("a wrong token blocks only the link, waits end as they are told, and the right token renews it", async () => {
  const revoked = await sites.invite("tokens");
  const link = await sites.invite("tokens");
  const warnings: string[] = [];
  const note = ({ message }: Error): number => warnings.push(message);
  process.on("warning", note);
  const kv = await sites.open("tokens", { links: { hq: revoked }, log: undefined });
  await kv.documents("tokens").put("k", 1);
  await reaches(kv, "blocked").finally(() => process.off("warning", note));
  expect(warnings.join()).toContain("the link hq is blocked");
  await expect(kv.links.wait("hq", { timeout: 1 })).rejects.toThrow(/is blocked: .*token/);
  await expect(kv.links.wait("hq", { signal: AbortSignal.abort(new Error("mine")) })).rejects.toThrow("mine");
  await expect(kv.links.wait("hq", { timeout: "soon" })).rejects.toMatchObject(failure("bad-parameter"));
  await expect(kv.links.resync("hq", { merge: "no" as never })).rejects.toMatchObject(failure("bad-parameter"));
  for (const call of ["wait", "resync", "remove"] as const)
    await expect(kv.links[call]("other")).rejects.toMatchObject(failure("not-found"));
  await Promise.all([expect(kv.links.wait("hq")).rejects.toMatchObject(failure("closed")), kv.close()]);
  await (await till("tokens", link)).links.wait("hq");
  expect(await valueOf(sites.hq, "tokens", "k")).toBe(1);
});

test.concurrent("bad options are refused before the folder is made, and one refused link leaves all as they were", async () => {
  const link = offline(await sites.invite("bad"));
  const wrong = [
    { to: "ftp://127.0.0.1" },
    { to: [] },
    { token: undefined },
    { token: "secret" },
    { buckets: "bad" },
    { buckets: [] },
    { buckets: ["_kvorum"] },
    { ca: "ca.crt" },
    { merge: "false" },
  ];
  const misshapen = [[link], link, new Map(), { "h q": link }, { hq: null }, { a: link, b: link }];
  for (const links of [...misshapen, ...wrong.map((each) => ({ hq: { ...link, ...each } }))])
    await expect(sites.open("bad", { links: links as never })).rejects.toThrow(ConfigError);
  expect(existsSync(sites.folder("bad"))).toBe(false);

  const kv = await till("bad", link);
  await Promise.all([kv.documents("used").put("k", 1), kv.configure("strict", { consistency: "consistent" })]);
  await kv.close();
  for (const [name, bucket, words] of [
    ["b", "used", "`merge: true`"],
    ["b", "strict", "is consistent"],
    ["hq", "more", 'kv.links.remove("hq")'],
  ] as const) {
    const links = { a: { ...link, buckets: ["free"] }, [name]: { ...link, buckets: [bucket] } };
    await expect(sites.open("bad", { links })).rejects.toThrow(words);
  }
  expect(await (await sites.open("bad")).links.list()).toMatchObject([{ name: "hq" }]);
});

test.concurrent("a member joins with the same link, and repeats or renews it without a majority", async () => {
  const link = await sites.invite("members");
  const member = { listen: "127.0.0.1:0", gossipInterval: "50ms", links: { hq: offline(link) } };
  const n1 = await sites.open("n1", member);
  await n1.documents("members").put("k", 1);
  const n2 = await sites.open("n2", { ...member, name: "n2", seeds: [n1.address as string] });
  expect(await n2.links.list()).toHaveLength(1);
  await Promise.all([n1.close(), n2.close()]);
  await (await sites.open("n1", member)).close();
  const renewing = await sites.open("n1", { ...member, links: { hq: link } });
  await sites.open("n2", { ...member, name: "n2", seeds: [renewing.address as string], links: {} });
  await vi.waitFor(async () => expect(await renewing.links.list()).toMatchObject([{ to: link.to }]), 30_000);
});

test.concurrent("a write survives kill -9, and a process with a link ends by itself, but not during a wait", async () => {
  const link = await sites.invite("process");
  const run = (hq: LinkOptions, last: string): Promise<unknown> => {
    const program = `import { open } from "kvorum";
      const kv = await open(${JSON.stringify({ data: sites.folder("process"), partitions: 64, links: { hq } })});
      await kv.documents("process").update("starts", (count = 0) => count + 1);
      ${last}`;
    return promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { timeout: 60_000 });
  };
  await expect(run(offline(link), 'process.kill(process.pid, "SIGKILL")')).rejects.toMatchObject({ signal: "SIGKILL" });
  await run(link, 'await kv.links.wait("hq")');
  expect(await valueOf(sites.hq, "process", "starts")).toBe(2);
});

test.each([
  ["`kvorum link remove -- -x` ends it", '`kv.links.remove("-x")` ends it'],
  ["as `kvorum bucket s --merge /n=sum` does", "as `kvorum bucket s --merge /n=sum` does"],
  ["allow it with --insecure", "allow it with `insecure: true`"],
  ["repeat `kvorum link add`", "repeat `open({ links })`"],
  ["`kvorum link invite` prints", "`kvorum link invite` prints"],
])("the advice %s", (advice, told) => expect(inCalls(advice)).toBe(told));

test.concurrent("I1074: open states a link's narrowing, keeps to it offline, and is blocked if the invitation has another", async () => {
  const link = await sites.invite("narrow", ["narrow"], { prefix: "shop7/" });
  const kv = await till("narrow", offline(link));
  await kv.documents("narrow").put("shop7/pen", 1);
  await expect(kv.documents("narrow").put("shop8/pen", 1)).rejects.toMatchObject(failure("bucket-linked", '"shop7/"'));
  await kv.close();
  await expect(till("narrow", { ...link, prefix: "shop8/" })).rejects.toThrow('for narrow (prefix "shop7/")');
  await expect(till("narrow", { ...link, prefix: "shop7" })).rejects.toThrow("must end in / or :");
  await expect(till("narrow", { ...link, readOnly: true, merge: true })).rejects.toThrow("can't merge");

  const wide = await till("too-wide", { ...link, prefix: undefined });
  await reaches(wide, "blocked");
  expect(await wide.links.list()).toMatchObject([
    { prefix: null, readOnly: false, reason: expect.stringContaining('is for narrow (prefix "shop7/")') },
  ]);
});
