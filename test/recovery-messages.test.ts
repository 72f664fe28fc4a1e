// tier: more
/** What backups, restores and exports tell the operator: the tokens that come back (I1175), and the directory that is full (I1178). */
import { randomBytes } from "node:crypto";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { useCluster } from "./support/cluster.js";
import { freePort, KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { expectDone, run, type Answer } from "./support/restoring.js";

const cluster = useCluster({ count: 1, flags: ["--auth"] });
const path = (name: string): string => join(cluster().folder, name);
const env = () => ({ KVORUM_URL: cluster().node(0).http.url, KVORUM_TOKEN: cluster().node(0).http.token as string });
const tokens: Record<string, Answer> = {};

beforeAll(async () => {
  const { http } = cluster().node(0);
  for (const name of ["shop", "gone"])
    tokens[name] = await run(["token", "create", name, "--right", "read", "--grants"], env());
  tokens["branch"] = await run(["link", "invite", "branch", "--bucket", "b"], env());
  for (const line of ["join-token n2", "link invite closed --bucket c"]) expectDone(await run(line.split(" "), env()));
  for (const line of ["token revoke gone", "link remove closed"]) await kvorum(line.split(" "), { env: env() });
  await http.put("/v1/kv/files/large", randomBytes(100_000).toString("hex"));
  await mkdir(path("small"));
  expectDone(await run(["backup", "--to", path("place")], env()));
}, 120_000);

it("a whole restore names the tokens of the backup, and revokes all but those that the operator keeps", async () => {
  const said = await run(["restore", "--from", path("place"), "--data", path("restored"), "--keep-tokens", "shop"]);
  const revoke = `kvorum token revoke ${tokens["shop"]?.["id"]}`;
  expect(said["tokens"]).toMatchObject([
    { name: expect.stringMatching(/^admin-n1/), kind: "access", kept: false },
    { name: "branch", kind: "link", kept: false },
    { name: "n2", kind: "join", kept: false },
    { name: "shop", kind: "access", revoke, kept: true },
  ]);
  expect(said["stderr"]).toContain(`token shop: ${revoke}`);
  expect(JSON.stringify(said)).not.toMatch(/kvorum_|grantKey|hash/);

  const data = join(path("restored"), "n1");
  const node = new KvorumNode({ name: "n1", data, httpPort: await freePort(), peerPort: await freePort() });
  onTestFinished(async () => void (await node.stop()));
  await node.start();
  const renewed = (await readFile(join(data, "admin-token"), "utf8")).trim();
  const statusWith = async (token: unknown) =>
    (await node.http.get("/v1/whoami", { authorization: `Bearer ${token as string}` })).status;
  const all = [cluster().node(0).http.token, tokens["shop"]?.["token"], renewed];
  expect(await Promise.all(all.map(statusWith))).toEqual([401, 200, 200]);

  // A valid token gets as far as the missing WebSocket headers.
  const linkStatusWith = async (token: unknown) =>
    (await node.http.get("/v1/link", { authorization: `Bearer ${token as string}` })).status;
  expect(await linkStatusWith(tokens["branch"]?.["token"])).toBe(401);
  const there = { KVORUM_URL: node.http.url, KVORUM_TOKEN: renewed };
  expect(JSON.stringify(await run(["link", "list"], there))).toContain("repeat the invitation of branch");
  const invited = await run(["link", "invite", "branch", "--bucket", "b"], there);
  expect(await linkStatusWith(invited["token"])).toBe(400);
});

it.each([
  ["backup --to SMALL", "size=128k", 1, /^kvorum backup: the backup destination SMALL is full \(ENOSPC/],
  ["backup --to SMALL", "ro", 1, /the backup destination SMALL can't be written: .*mount it read-write/],
  ["backup --node --to SMALL/n1", "size=128k", 1, /the backup destination SMALL\/n1 is full/],
  ["restore --from PLACE --data SMALL", "size=128k", 5, /nothing was restored: the directory SMALL\/n1 is full/],
  // The disk takes a part of the export's only write.
  ["export files > SMALL/files.jsonl", "size=128k", 1, /the output is incomplete.*ENOSPC/],
])("%s on a disk with %s", async (line, options, code, message) => {
  const [command = "", output] = line.replaceAll("SMALL", path("small")).replace("PLACE", path("place")).split(" > ");
  const script = `mount -t tmpfs -o ${options} kvorum "$0" && exec "$@" ${output ? `> ${output}` : ""}`;
  const wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, path("small")];
  const ended = await kvorum(command.split(" "), { env: env(), wrapper });
  expect([ended.code, ended.stderr.replaceAll(path("small"), "SMALL")]).toEqual([code, expect.stringMatching(message)]);
});
