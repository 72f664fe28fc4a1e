// tier: more
/** `kvorum restore --bucket` and `--table` between different clusters and releases (I970), and the recipes of the guide. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { isLong } from "../packages/core/test/counts.js";
import { Cluster, useCluster } from "./support/cluster.js";
import { expectAsPromised, follow } from "./support/guide.js";
import { kv } from "./support/http.js";
import { kvorum } from "./support/program.js";
import { configure, contentOf, expectDone, run, set } from "./support/restoring.js";
import { until } from "./support/until.js";
import { releases, unpack } from "./upgrade/stored.js";

async function started(options: Parameters<typeof Cluster.start>[0]): Promise<Cluster> {
  const cluster = await Cluster.start(options);
  onTestFinished(() => cluster.destroy());
  return cluster;
}

describe("into a cluster with TLS and tokens", () => {
  const target = useCluster({ count: 1, isSecure: true, flags: ["--auth"] });
  const env = (token = target().node(0).http.token as string) => ({
    KVORUM_URL: target().node(0).http.url,
    KVORUM_TLS: target().authority,
    KVORUM_TOKEN: token,
  });

  it("an encrypted backup is restored without a call to the addresses of its cluster", async () => {
    const lost = await started({
      count: 3,
      prefix: "lost",
      flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`],
    });
    const { http } = lost.node(0);
    await configure(http, "seats", { consistency: "consistent" });
    for (const bucket of ["carts", "seats"]) for (const key of ["a", "b"]) await set(http, kv(bucket, key), key);
    await http.put(kv("carts", "a"), "a sibling");
    const saved = { carts: await contentOf(http, "carts"), seats: await contentOf(http, "seats") };
    const key = join(lost.folder, "key");
    const place = join(lost.folder, "place");
    const recipient = (await kvorum(["backup-key", key])).stdout.toString().trim();
    expectDone(
      await run(["backup", "--url", http.url, "--token", `${http.token}`, "--to", place, "--encrypt-to", recipient]),
    );
    const calls: string[] = [];
    await Promise.all(lost.nodes.map((node) => node.discard()));
    for (const node of lost.nodes) {
      // Members of other tests may call this port too, but a greeting names its member.
      const server = createServer((socket) => {
        socket.on("error", () => {}).once("data", (hello) => hello.includes("lost") && calls.push(node.name));
      });
      onTestFinished(() => void server.close());
      await once(server.listen(node.options.peerPort, "127.0.0.1"), "listening");
    }

    const from = ["restore", "--from", place];
    expect(await run([...from, "--bucket", "carts"], env())).toMatchObject({
      code: 2,
      detail: expect.stringContaining("--key"),
    });
    // Without the right to observe, the command knows no peer addresses, and writes over HTTP.
    const rights = ["--right", "read,list,write,configure", "--bucket", "carts,seats"];
    const { token } = await run(["token", "create", "narrow", ...rights], env());
    await set(target().node(0).http, kv("carts", "b"), "newer");
    await set(target().node(0).http, kv("carts", "c"), "newer");
    for (const [bucket, ...flags] of [["carts", "--replace", "--yes"], ["seats"]] as const) {
      expectDone(await run([...from, "--key", key, "--bucket", bucket, ...flags], env(token)));
      expect(await contentOf(target().node(0).http, bucket)).toEqual(saved[bucket]);
    }
    expect(calls).toEqual([]);

    const schema = { hash: [{ name: "id", type: "S" }], range: [] };
    const definition = {
      key: schema,
      isAvailable: false,
      localIndexes: [],
      globalIndexes: [],
      isProtected: false,
      capacity: {},
      tags: {},
    };
    const send = async (method: string, path: string, body?: object, by = token) =>
      (
        await target()
          .node(0)
          .http.send(method, `/v1/tables/Other${path}`, { authorization: `Bearer ${by}` }, JSON.stringify(body))
      ).status;
    expect(await send("PUT", "/definition", definition, env().KVORUM_TOKEN)).toBe(200);
    const refused = [
      send("GET", "/definition"),
      send("PUT", "/definition", definition),
      send("DELETE", ""),
      send("POST", "/restore", { writes: [] }),
    ];
    expect(await Promise.all(refused)).toEqual([403, 403, 403, 403]);
  });

  // The first commit of 0.1.0 had no backups of clusters. The short run takes the second, whose folders need the most conversion.
  it.each(isLong ? releases.filter((release) => release !== "b8fd16d") : ["e6a9945"])(
    "a bucket comes from a backup of release %s",
    async (release) => {
      const { root, backups } = unpack(release);
      const place = join(root, backups.places[0]?.place as string);
      expectDone(await run(["restore", "--from", place, "--bucket", "carts", "--as", release], env()));
      const { keys } = await contentOf(target().node(0).http, release);
      const valuesOf = (siblings: readonly { value: string }[]) => siblings.map(({ value }) => value).sort();
      const stored = Object.entries(backups.content.keys).filter(([name]) => name.startsWith("carts/"));
      const lasting = stored.filter(
        ([, { siblings }]) => siblings.length > 0 && siblings.every(({ expires }) => !expires),
      );
      expect(lasting.length).toBeGreaterThan(1);
      for (const [name, { siblings }] of lasting)
        expect(valuesOf(keys[`${decodeURIComponent(name.slice("carts/".length))}/`]), name).toEqual(valuesOf(siblings));
    },
  );
});

it("at a terminal, the restore of a linked bucket warns and asks", async () => {
  const [hq, shop] = await Promise.all([started({ count: 1, prefix: "h" }), started({ count: 1, prefix: "s" })]);
  const { http } = hq.node(0);
  const { http: far } = shop.node(0);
  const { token } = await run(["link", "invite", "shop7", "--bucket", "stock", "--url", http.url]);
  const added = await far.put("/v1/links/hq", JSON.stringify({ to: http.url, token }));
  expect(added.status, added.body.toString()).toBe(200);
  await set(http, kv("stock", "pen"), 1);
  const place = join(hq.folder, "place");
  expectDone(await run(["backup", "--url", http.url, "--to", place]));
  await set(http, kv("stock", "pen"), 2);
  const shows = (value: string) => async () => (await far.get(kv("stock", "pen"))).body.toString() === value;
  await until("the shop has the wrong value", shows("2"));

  const wrapper = ["sh", "-c", 'exec script -qec "$*" /dev/null', "sh"];
  const args = ["restore", "--from", place, "--bucket", "stock", "--replace", "--url", http.url];
  const declined = await kvorum(args, { wrapper, stdin: "n\n", deadlineMs: 240_000 });
  expect(declined.stdout.toString()).toMatch(
    /overwrite +1 key[^]*is linked with shop7[^]*\[y\/N\][^]*nothing was changed/,
  );
  expect([declined.code, (await http.get(kv("stock", "pen"))).body.toString()]).toEqual([1, "2"]);
  expect(await kvorum(args, { wrapper, stdin: "y\n", deadlineMs: 240_000 })).toMatchObject({ code: 0 });
  await until("the shop has the restored value", shows("1"));
});

it("the guide's two recipes work", async () => {
  const cluster = await started({ count: 3 });
  const page = await readFile(new URL("../docs/guide/backups.md", import.meta.url), "utf8");
  const local = page
    .replaceAll("\\\n", "")
    .replaceAll(/ \/(?:mnt|var\/lib)\//g, ` ${cluster.folder}/`)
    .replaceAll(/^.*s3:.*$/gm, "");
  const [undo = "", lost = ""] = local.split("\n## ").filter((part) => part.startsWith("Restore "));
  const address = (port: string): string => {
    const { httpPort, peerPort } = cluster.node(Number(port[2])).options;
    return `127.0.0.1:${port.endsWith("0") ? httpPort : peerPort}`;
  };
  expectAsPromised(await follow(undo, address));
  await Promise.all(cluster.nodes.map((node) => node.discard()));
  expectAsPromised(await follow(lost, address));
});
