// tier: more
/**
 * Access control and TLS on three real nodes: every route and every message of the peer port is tried without a
 * credential, with a wrong one, and with one for another bucket; and everything that a user needs to work with tokens
 * and certificates.
 */
import { execFileSync } from "node:child_process";
import { readFile, stat } from "node:fs/promises";
import { Agent } from "node:https";
import { join } from "node:path";
import { connect as dial, type SecureContextOptions } from "node:tls";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { connect, json, text, type ConnectOptions, type Kvorum, type TlsOptions } from "@kvorum/client";
import { PROTOCOL_VERSION } from "@kvorum/core";
import { describe, expect, it, onTestFinished } from "vitest";
import { Cluster, useCluster, type ClusterView } from "./support/cluster.js";
import { Http, jsonOf, kv, type Reply } from "./support/http.js";
import { freePort } from "./support/node.js";
import { kvorum, type Ended } from "./support/program.js";
import { until } from "./support/until.js";

process.env["AWS_EC2_METADATA_DISABLED"] = "true";

const ALL = ["read", "list", "write", "configure"];
const WRONG = `kvorum_${"0".repeat(52)}`;
const COMMON = `kvorum_${"1f".repeat(26)}`;
const cluster = useCluster({ flags: ["--auth", "--join-token", COMMON], isSecure: true, hasDynamodb: true });

const admin = (): string => cluster().node(0).http.token as string;
const run = (args: readonly string[], token: string | undefined, stdin?: string): Promise<Ended> =>
  kvorum(args, {
    env: {
      KVORUM_URL: cluster().node(0).http.url,
      KVORUM_TLS: cluster().authority,
      XDG_CONFIG_HOME: join(cluster().folder, "home"),
      ...(token !== undefined && { KVORUM_TOKEN: token }),
    },
    ...(stdin !== undefined && { stdin }),
  });

/** The certificate of a member or client. */
async function tlsOf(name: string): Promise<TlsOptions & { readonly ca: Buffer }> {
  const folder = join(cluster().folder, "certs", name);
  const [ca, cert, key] = await Promise.all(
    ["ca.crt", "tls.crt", "tls.key"].map((name) => readFile(join(folder, name))),
  );
  return { ca, cert, key } as TlsOptions & { readonly ca: Buffer };
}

async function connectWith(options: ConnectOptions): Promise<Kvorum> {
  const tls = { ca: await readFile(cluster().authority) };
  return await connect(
    cluster().nodes.map(({ peer }) => peer),
    { tls, ...options },
  );
}

/** Creates a token for a bucket, and waits until all nodes know it. */
async function create(name: string, rights: readonly string[], bucket: string): Promise<string> {
  const { http } = cluster().node(0);
  const reply = await http.send("POST", "/v1/tokens", {}, JSON.stringify({ name, rights, buckets: [bucket] }));
  const { token } = jsonOf<{ token: string }>(reply);
  for (const node of cluster().nodes)
    await until(
      `${node.name} knows the token`,
      async () => (await as(token, "GET", "/no/path", node.http.port)) === 404,
    );
  return token;
}

async function as(token: string | undefined, method: string, path: string, port?: number): Promise<number> {
  return (await ask(token, method, path, port)).status;
}

function ask(token: string | undefined, method: string, path: string, port?: number): Promise<Reply> {
  const node = cluster().nodes.find(({ http }) => http.port === port) ?? cluster().node(1);
  return node.http.send(method, path, { authorization: token === undefined ? "" : `Bearer ${token}` });
}

describe("over HTTP", () => {
  it("refuses every route without a token, with a wrong one, and with one for another bucket", async () => {
    const foreign = await create("foreign", ALL, "theirs");
    await cluster().node(0).http.put(kv("mine", "there"), "v");
    const { paths } = await cluster().node(0).http.json<{ paths: Record<string, object> }>("/v1/openapi.json");
    // The WebSocket of clients asks for the token in its greeting.
    const open = ["/v1/client", "/", "/assets/{file}", "/health/live", "/health/ready"];
    const tried: string[] = [];
    for (const [path, methods] of Object.entries(paths)) {
      if (open.includes(path)) continue;
      const target = path
        .replace("{bucket}", "mine")
        .replace("{key}", "there")
        .replaceAll(/\{\w+\}/g, "n3");
      for (const method of Object.keys(methods).map((name) => name.toUpperCase())) {
        const statuses = await Promise.all([undefined, WRONG, foreign].map((token) => as(token, method, target)));
        // Lists over several buckets show the buckets of the token, and these need a body that says which.
        const isList = ["/v1/buckets", "/v1/conflicts", "/v1/resolutions", "/v1/transactions", "/v1/batch"].includes(
          path,
        );
        expect([method, path, statuses.slice(0, 2)]).toEqual([method, path, [401, 401]]);
        if (["/v1/nodes", "/v1/openapi.json", "/v1/whoami"].includes(path))
          expect([path, statuses[2]]).toEqual([path, 200]);
        else if (!isList) expect([method, path, statuses[2]]).toEqual([method, path, path === "/v1/link" ? 401 : 403]);
        tried.push(path);
      }
    }
    expect(tried.length).toBeGreaterThan(30);
    const told = await Promise.all(
      [kv("mine", "there"), kv("mine", "gone"), kv("nothing", "gone")].map((path) => ask(foreign, "GET", path)),
    );
    expect(new Set(told.map(({ body }) => body.toString())).size).toBe(1);
    expect((await ask(foreign, "GET", "/v1/buckets")).body.toString()).toBe('{"buckets":[]}');
  });
});

it("I430: a client's watch needs the right to list for more than one key, and ends when its token is revoked", async () => {
  const token = await create("watcher", ["read"], "watched");
  await using client = await connectWith({ token });
  const watched = client.bucket("watched", { codec: text() });
  await expect(watched.watch().next()).rejects.toMatchObject({ code: "forbidden" });
  const events = watched.watch({ key: "k" });
  await events.next();
  const waiting = events.next().catch((error: unknown) => error);
  await cluster().node(0).http.send("DELETE", "/v1/tokens/watcher");
  for (const { name, http } of cluster().nodes)
    await until(`${name} refuses the token`, async () => (await as(token, "GET", "/no/path", http.port)) === 401);
  await cluster().node(0).http.put(kv("watched", "k"), "secret");
  expect(await waiting).toMatchObject({ code: "unauthorized" });
});

it("a refusal takes as long for a key or token that exists as for one that does not", async () => {
  const foreign = await create("timed", ALL, "theirs");
  await cluster().node(0).http.put(kv("mine", "large"), "v".repeat(500_000));
  const nearlyRight = admin().replace(/.$/, (last) => (last === "0" ? "1" : "0"));
  const timeOf = async ([token, path]: Question): Promise<number> => {
    const startMs = performance.now();
    await ask(token, "GET", path);
    return performance.now() - startMs;
  };
  type Question = readonly [token: string, path: string];
  /** In which share of 400 pairs `a` took longer. That is about a half if they are alike, however fast or busy the machine is. */
  const slowerShare = async (a: Question, b: Question): Promise<number> => {
    let slower = 0;
    for (let i = 0; i < 200; i++) {
      if ((await timeOf(a)) > (await timeOf(b))) slower++;
      if ((await timeOf(b)) < (await timeOf(a))) slower++;
    }
    return slower / 400;
  };
  const there = kv("mine", "large");
  const missing = kv("none", "other");
  expect(Math.abs((await slowerShare([foreign, there], [foreign, missing])) - 0.5)).toBeLessThan(0.15);
  expect(Math.abs((await slowerShare([nearlyRight, there], [WRONG, there])) - 0.5)).toBeLessThan(0.15);
  // The comparison does notice a node that looks at the key.
  expect(await slowerShare([admin(), there], [foreign, there])).toBeGreaterThan(0.65);
});

const roles = { member: 0, joiner: 1, client: 2 } as const;

const SILENCE_MS = 300;

/** Greets, sends a message of each kind, and returns the kinds of all frames that come back, until the end or a silence. */
function tryKinds(
  role: keyof typeof roles,
  credential: string,
  kinds: readonly number[],
  { clusterId, tls }: { readonly clusterId: string; readonly tls: TlsOptions },
): Promise<number[]> {
  const text = (value: string): Buffer => Buffer.concat([Buffer.of(value.length), Buffer.from(value)]);
  const frame = (number: number, payload: Buffer): Buffer => {
    const head = Buffer.alloc(24);
    head.writeUInt16BE(0x4b56, 0);
    head.writeUInt8(PROTOCOL_VERSION, 2);
    head.writeUInt8(number, 3);
    head.writeUInt32BE(payload.length, 4);
    head.writeUInt32BE(number === 1 ? 0 : 9, 8);
    head.writeUInt32BE(number === 1 ? 0 : 1_000, 12);
    head.write(clusterId, 16, "hex");
    return Buffer.concat([head, payload]);
  };
  const greeting = [
    Buffer.of(roles[role]),
    text("x"),
    Buffer.alloc(12, 1),
    credential === "" ? Buffer.alloc(0) : text(credential),
  ];
  return new Promise((resolve) => {
    const socket = dial({
      port: cluster().node(0).options.peerPort,
      host: "127.0.0.1",
      ...(tls as SecureContextOptions),
    });
    let bytes = Buffer.alloc(0);
    const end = (): void => {
      const kinds: number[] = [];
      for (let at = 0; at + 24 <= bytes.length; at += 24 + bytes.readUInt32BE(at + 4))
        kinds.push(bytes[at + 3] as number);
      socket.destroy();
      resolve(kinds);
    };
    socket.setTimeout(20 * SILENCE_MS, end);
    socket.on("error", end);
    socket.on("close", end);
    socket.on("data", (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      socket.setTimeout(SILENCE_MS);
    });
    socket.write(
      Buffer.concat([frame(1, Buffer.concat(greeting)), ...kinds.map((kind) => frame(kind, Buffer.alloc(24)))]),
    );
  });
}

describe("on the peer port", () => {
  it("answers no message of a client, a joiner or a member without the right credential", async () => {
    const foreign = await create("foreign-peer", ALL, "theirs");
    const { cluster: id } = await cluster().node(0).http.json<ClusterView>("/v1/cluster");
    const HELLO = 1;
    const REFUSED = 2;
    const FAILED = 13;
    const RING_TABLE = 26;
    // All kinds that design/formats/frame.md has, and some that do not exist.
    const kinds = Array.from({ length: 120 }, (_, at) => at + 2);
    await cluster().certify("node", "x");
    await cluster().certify("client", "nobody");
    const none = { ca: await readFile(cluster().authority) };
    const stranger = await tlsOf("x");
    const ofNobody = await tlsOf("nobody");
    const cases: readonly {
      readonly role: keyof typeof roles;
      readonly credential: string;
      readonly tls?: TlsOptions;
      readonly answers: readonly number[];
    }[] = [
      { role: "client", credential: "", answers: [REFUSED] },
      { role: "client", credential: "", tls: ofNobody, answers: [REFUSED] },
      { role: "member", credential: "", tls: ofNobody, answers: [REFUSED] },
      { role: "member", credential: "", tls: stranger, answers: [REFUSED] },
      { role: "client", credential: WRONG, answers: [REFUSED] },
      { role: "member", credential: "", answers: [REFUSED] },
      { role: "member", credential: foreign, answers: [REFUSED] },
      { role: "joiner", credential: WRONG, answers: [HELLO, REFUSED, FAILED] },
      // The ring is no secret to clients of the cluster.
      { role: "client", credential: foreign, answers: [HELLO, FAILED, RING_TABLE] },
    ];
    for (const { role, credential, tls = none, answers } of cases) {
      // Who is refused may send everything at once. For others, the first message that is not allowed ends the connection.
      const sets = answers.length === 1 ? [kinds] : kinds.map((kind) => [kind]);
      const heard = await Promise.all(sets.map((each) => tryKinds(role, credential, each, { clusterId: id, tls })));
      if (answers.length === 1) expect(heard.flat()).toContain(REFUSED);
      const others = heard.flat().filter((kind) => !answers.includes(kind));
      expect([role, credential, others]).toEqual([role, credential, []]);
    }
  });

  it("serves a program with its token, and tells another one why not", async () => {
    const token = await create("shop", ["read", "write"], "carts");
    const program = await connectWith({ token });
    const carts = program.bucket("carts", { codec: text() });
    const other = program.bucket("other", { codec: text() });
    await carts.put("alice", "book");
    expect((await carts.get("alice"))?.siblings).toHaveLength(1);
    await expect(other.get("alice")).rejects.toMatchObject({ code: "forbidden" });
    expect((await cluster().node(0).http.delete("/v1/tokens/shop")).status).toBe(200);
    await until("the token is revoked", async () => {
      const ended = carts.get("alice");
      const failure: unknown = await ended.catch((error: unknown) => error);
      return (failure as { code?: string } | undefined)?.code === "unauthorized";
    });
    await program.close();
    await expect(connectWith({ token: WRONG })).rejects.toMatchObject({ code: "unauthorized" });
    await expect(connectWith({})).rejects.toMatchObject({ code: "unauthorized" });
  });

  it("runs a transaction only with the right for each operation, as HTTP does, and keeps idempotency keys apart", async () => {
    const { http } = cluster().node(0);
    for (const bucket of ["own", "foreign"]) await http.put(`/v1/buckets/${bucket}`, '{"consistency":"consistent"}');
    const writer = await create("teller", ["read", "write"], "own");
    const reader = await create("auditor", ["read"], "own");
    const post = async (token: string, ...operations: object[]): Promise<number> => {
      const headers = { authorization: `Bearer ${token}`, "idempotency-key": "same" };
      return (await http.send("POST", "/v1/transactions", headers, JSON.stringify({ operations }))).status;
    };
    const get = { op: "get", bucket: "own", key: "k" };
    const put = { op: "put", bucket: "own", key: "k", value: "v" };
    const statuses = [
      post(writer, put, { ...get, bucket: "foreign" }),
      post(reader, put),
      post(writer, put),
      post(reader, get),
    ];
    expect(await Promise.all(statuses)).toEqual([403, 403, 200, 200]);
    const program = await connectWith({ token: reader });
    const own = program.consistentBucket("own", { codec: text() });
    const foreign = program.consistentBucket("foreign", { codec: text() });
    expect(await program.transaction((tx) => tx.get(own, "k"))).toBe("v");
    await expect(program.transaction((tx) => tx.delete(own, "k"))).rejects.toMatchObject({ code: "forbidden" });
    const both = program.transaction((tx) => Promise.all([tx.get(own, "k"), tx.get(foreign, "k")]));
    await expect(both).rejects.toMatchObject({ code: "forbidden" });
    await expect(both).rejects.toThrow('the permission read on the bucket "foreign"');
    await program.close();
  });
});

describe("with TLS", () => {
  it("lets a program use a consistent bucket that its token may not create", async () => {
    const seatsOf = async (name: string, rights: readonly string[]) =>
      (await connectWith({ token: await create(name, rights, "seats") })).consistentBucket("seats", { codec: text() });
    const booking = await seatsOf("booking", ["read", "write"]);
    const feed = await seatsOf("feed", ["write"]);
    await expect(booking.put("1", "ada")).rejects.toThrow("kvorum bucket seats --consistent");
    await expect(feed.put("1", "ada")).rejects.toMatchObject({ code: "kind-fixed", effect: "none" });
    await (await seatsOf("planning", ["read", "configure"])).get("1");
    await feed.put("1", "ada", { ifAbsent: true });
    expect(await booking.get("1")).toMatchObject({ value: "ada" });
  });

  it.each(["consistent", "available"] as const)(
    "I610: applies a write once for each token, at all entrances (%s)",
    async (kind) => {
      const bucket = `visits-${kind}`;
      const first = await create(`${kind}-1`, ALL, bucket);
      const second = await create(`${kind}-2`, ALL, bucket);
      const patch = { increment: { "/n": 1 } };
      const byClient = async (token: string): Promise<unknown> => {
        await using program = await connectWith({ token });
        if (kind === "available") await program.configure(bucket, { merge: { "/n": "sum" } });
        const options = { codec: json() };
        const visits =
          kind === "available" ? program.bucket(bucket, options) : program.consistentBucket(bucket, options);
        return (await visits.patch("k", patch, { idempotencyKey: "same" })).value;
      };
      expect(await byClient(first)).toEqual({ n: 1 });
      const again = await run(["patch", bucket, "k", JSON.stringify(patch), "--idempotency-key", "same"], first);
      expect(JSON.parse(again.stdout)).toEqual({ n: 1 });
      expect(await byClient(second)).toEqual({ n: 2 });

      await using program = await connectWith({ token: first });
      const values =
        kind === "available"
          ? program.bucket(bucket, { codec: json() })
          : program.consistentBucket(bucket, { codec: json() });
      await values.put("v", { n: 1 }, { idempotencyKey: "put" });
      await values.delete("v", { idempotencyKey: "delete" });
      await values.put("v", { n: 2 });
      expect((await run(["put", bucket, "v", '{"n":1}', "--idempotency-key", "put"], first)).code).toBe(0);
      const headers = { authorization: `Bearer ${first}`, "idempotency-key": "delete" };
      expect((await cluster().node(1).http.send("DELETE", kv(bucket, "v"), headers)).status).toBe(204);
      expect(await values.get("v")).toMatchObject(
        kind === "available" ? { siblings: [{ value: { n: 2 } }] } : { value: { n: 2 } },
      );
    },
  );

  it("serves DynamoDB's SDK with an access key, also if the SDK's clock is wrong", async () => {
    const made = await run(["token", "create", "sdk", "--dynamodb", "--json"], admin());
    const credentials = JSON.parse(made.stdout) as Record<"accessKeyId" | "secretAccessKey", string>;
    const requestHandler = { httpsAgent: new Agent({ ca: await readFile(cluster().authority) }) };
    const reaching = { endpoint: cluster().node(0).dynamodb, region: "local", requestHandler };
    // It corrects its clock by the Date of the first refusal.
    const db = new DynamoDB({ ...reaching, credentials, systemClockOffset: -3_600_000 });
    expect((await db.listTables({})).TableNames).toEqual([]);
    const stranger = new DynamoDB({ ...reaching, credentials: { ...credentials, secretAccessKey: "wrong" } });
    await expect(stranger.listTables({})).rejects.toMatchObject({ name: "InvalidSignatureException" });
    db.destroy();
  });

  it("I1023: every member takes the guide's grant from Python, and logs its user, but DynamoDB's API takes none", async () => {
    const made = await run(["token", "create", "app", "--grants", "--right", "read,write"], admin());
    const [, KVORUM_GRANT_KEY = ""] = /^KVORUM_GRANT_KEY=(.*)$/m.exec(made.stdout.toString()) ?? [];
    expect((await run(["token", "list"], admin())).stdout.toString()).toMatch(/^app .* read write \(grants\)/m);
    const guide = await readFile(new URL("../docs/guide/grants.md", import.meta.url), "utf8");
    const [, program = ""] = /```python\n(.*?)```/s.exec(guide) ?? [];
    const env = { PATH: process.env["PATH"], KVORUM_GRANT_KEY };
    const grant = execFileSync("python3", ["-c", program], { env, encoding: "utf8" }).trim();

    await using client = await connectWith({ token: grant });
    await client.documents("user-todos").put("ada", { title: "milk" });
    for (const { http } of cluster().nodes) {
      const statuses = ["ada", "adam"].map((key) => as(grant, "GET", kv("user-todos", key), http.port));
      expect(await Promise.all(statuses)).toEqual([200, 403]);
    }
    for (const path of ["/v1/nodes", "/v1/openapi.json"]) expect(await as(grant, "GET", path)).toBe(403);
    expect((await run(["get", "user-todos", "ada"], grant)).stdout.toString()).toContain("milk");
    await until("the log names the user", async () => {
      await as(grant, "GET", kv("user-todos", "adam"));
      return cluster()
        .node(0)
        .log.some((line) => line.includes('"by":"app/ada"'));
    });

    const requestHandler = { httpsAgent: new Agent({ ca: await readFile(cluster().authority) }) };
    const accessKeyId = `KVORUM${KVORUM_GRANT_KEY.split("_")[2]?.toUpperCase()}`;
    const credentials = { accessKeyId, secretAccessKey: KVORUM_GRANT_KEY, sessionToken: grant };
    const db = new DynamoDB({ endpoint: cluster().node(0).dynamodb, region: "local", requestHandler, credentials });
    await expect(db.listTables({})).rejects.toMatchObject({ name: "InvalidSignatureException" });
    db.destroy();
  });

  it("a client certificate has the rights of the token with its name, until that is revoked", async () => {
    await cluster().certify("client", "till");
    const tls = await tlsOf("till");
    await expect(connectWith({ tls })).rejects.toMatchObject({ code: "unauthorized" });
    await create("till", ["read", "write"], "carts");
    const program = await connectWith({ tls });
    await program.bucket("carts", { codec: text() }).put("bob", "pen");
    await expect(program.bucket("other", { codec: text() }).get("bob")).rejects.toMatchObject({ code: "forbidden" });
    await program.close();
    const http = new Http("127.0.0.1", cluster().node(2).http.port);
    http.secure(tls as SecureContextOptions);
    expect((await http.get(kv("carts", "bob"))).body.toString()).toBe("pen");
    expect((await http.get(kv("other", "bob"))).status).toBe(403);
    await cluster().node(0).http.delete("/v1/tokens/till");
    await until("the certificate has no rights", async () => (await http.get(kv("carts", "bob"))).status === 401);
    http.close();
  });

  it("a connection without it, or to a node of another authority, gets nothing", async () => {
    const seeds = cluster().nodes.map(({ peer }) => peer);
    await expect(connect(seeds, { token: admin(), timeout: 500 })).rejects.toThrow();
    await expect(new Http("127.0.0.1", cluster().node(0).http.port).get("/v1/cluster")).rejects.toThrow();
    const dir = join(cluster().folder, "other");
    await kvorum(["certs", "init", "--dir", dir]);
    const foreign = { ca: await readFile(join(dir, "ca.crt")) };
    await expect(connectWith({ token: admin(), tls: foreign, timeout: 500 })).rejects.toThrow();
    const told = await run(["status", "--tls", join(dir, "ca.crt")], admin());
    expect([told.code, told.stderr]).toEqual([1, expect.stringContaining("pass the cluster's ca.crt with --tls")]);
  });

  it("a new certificate is used without a restart", async () => {
    const { port } = cluster().node(1).http;
    const served = (): Promise<string> =>
      new Promise((resolve, reject) => {
        const socket = dial({ port, host: "127.0.0.1", rejectUnauthorized: false });
        socket.once("error", reject);
        socket.once("secureConnect", () => {
          resolve(socket.getPeerCertificate().serialNumber);
          socket.destroy();
        });
      });
    const before = await served();
    await cluster().certify("node", "n2");
    await until("the new certificate is served", async () => (await served()) !== before);
    await cluster().settled();
  });
});

describe("the command line", () => {
  it("takes a token from a flag, the environment or login, and shows none", async () => {
    const none = await run(["put", "b", "k", "v"], undefined);
    expect([none.code, none.stderr]).toEqual([1, expect.stringContaining("kvorum token create")]);
    expect((await run(["put", "b", "k", "v", "--token", admin()], undefined)).code).toBe(0);
    expect((await run(["login"], undefined, admin())).code).toBe(0);
    expect((await run(["login"], undefined, `kvorum_${"a1".repeat(26)}`)).code).toBe(1);
    expect((await run(["get", "b", "k"], undefined)).stdout.toString()).toBe("v");
    const saved = await stat(join(cluster().folder, "home/kvorum/tokens.json"));
    expect(saved.mode & 0o777).toBe(0o600);
    const created = await run(["token", "create", "made", "--right", "read", "--expires", "1h"], undefined);
    expect([created.code, created.stderr]).toEqual([0, expect.stringContaining("shown only once")]);
    const listed = await run(["token", "list"], undefined);
    expect(listed.stdout.toString()).toContain("admin-n1");
    expect(listed.stdout.toString()).not.toContain(admin().slice(19));
  });

  it("admits a new member with a token for its name alone", async () => {
    const httpPort = await freePort();
    const peerPort = await freePort();
    await cluster().certify("node", "n5", "n6");
    const start = (name: string, ...flags: readonly string[]): Promise<Ended> => {
      const tls = ["--tls", join(cluster().folder, "certs", name)];
      const addresses = ["--http", `127.0.0.1:${httpPort}`, "--listen", `127.0.0.1:${peerPort}`];
      const data = ["--data", join(cluster().folder, name), "--seeds", cluster().node(0).peer];
      return kvorum(["start", "--name", name, ...addresses, ...data, ...tls, ...flags]);
    };
    const token = (await run(["join-token", "n4"], admin())).stdout.toString().trim();
    const without = await start("n5");
    const other = await start("n6", "--join-token", token);
    expect([without.code, other.code]).toEqual([2, 2]);
    expect(without.stderr).toContain("kvorum join-token n5");
  });
});

it("the secrets of a data folder can only be read by its user, and are in no backup", async () => {
  const { data } = cluster().node(0).options;
  const key = await readFile(join(data, "member.key"), "utf8");
  for (const name of ["member.key", "admin-token"]) expect((await stat(join(data, name))).mode & 0o777).toBe(0o600);
  const { status, body } = await cluster().node(0).http.get("/v1/backup");
  expect(status).toBe(200);
  expect([body.includes(Buffer.from(key.trim(), "hex")), body.includes(admin())]).toEqual([false, false]);
});

it("I162: a join token counts as authentication only in a cluster that requires tokens", async () => {
  const flags = ["--join-token", COMMON, "--http-hosts", "db.example"];
  const own = await Cluster.start({ count: 0, flags });
  onTestFinished(() => own.destroy());
  const first = await own.plan("n1");
  expect(await kvorum(first.args)).toMatchObject({ code: 2, stderr: expect.stringContaining("with --auth") });
  await first.start({ flags: [...flags, "--auth"] });
  const second = await own.plan("n2");
  await second.start();
  expect((await new Http("127.0.0.1", second.http.port).get(kv("b", "k"))).status).toBe(401);
});
