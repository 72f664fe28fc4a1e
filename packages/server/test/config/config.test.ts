/** The configuration: which source takes precedence, which values are allowed, and the message for each invalid one. */
import { isExposed } from "../../src/config/exposure.js";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { formatAddress, isWildcard, parseAddress } from "../../src/config/address.js";
import { ConfigError } from "../../src/config/config-error.js";
import { parseDuration } from "@kvorum/core/checks";
import { formatDuration } from "../../src/config/duration.js";
import { openConfigOf } from "../../src/config/open-options.js";
import { resolveConfig } from "../../src/config/resolve-config.js";
import { formatSize, parseSize } from "../../src/config/size.js";
import { environmentName, settingNames } from "../../src/config/settings.js";

const folder = mkdtempSync(join(tmpdir(), "kvorum-config-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

let files = 0;
function file(text: string | Buffer, ending = "toml"): string {
  const path = join(folder, `${++files}.${ending}`);
  writeFileSync(path, text);
  return path;
}

const needed = { name: "n1", data: "/data" };

function resolve(flags: Record<string, unknown>, env: Record<string, string> = {}) {
  return resolveConfig({ flags: new Map(Object.entries(flags)), env });
}

/** The error message for an invalid configuration. */
function refusal(flags: Record<string, unknown>, env: Record<string, string> = {}): string {
  try {
    resolve({ ...needed, ...flags }, env);
  } catch (error) {
    expect(error).toBeInstanceOf(ConfigError);
    expect((error as Error).message).not.toContain("\n");
    return (error as Error).message;
  }
  throw new Error("nothing was refused");
}

const JOIN_TOKEN = `kvorum_${"a1".repeat(26)}`;

describe("the configuration of a node", () => {
  test("takes a setting first from flags, then from the environment, then from the file, then from the defaults", () => {
    const config = file(
      `name = "f"\ndata = "/f"\nzone = "file"\ngossip-interval = "3s"\nhint-ttl = "1h"\nno-read-repair = true`,
    );
    const { config: found, raw } = resolve(
      { config, name: "flag" },
      { KVORUM_NAME: "env", KVORUM_ZONE: "env", KVORUM_GOSSIP_INTERVAL: "2s" },
    );
    expect(found).toMatchObject({
      name: "flag",
      data: "/f",
      zone: "env",
      engine: "log",
      gossipIntervalMs: 2000,
      hintTtlMs: 3_600_000,
    });
    expect(found).toMatchObject({ readRepair: false, hints: true, handoffIntervalMs: 10_000 });
    const origins = Object.fromEntries([...raw].map(([name, { origin }]) => [name, origin]));
    expect(origins).toMatchObject({ name: "--name", zone: "KVORUM_ZONE", "handoff-interval": "default" });
    expect(origins["data"]).toBe(`data in ${config}`);
  });

  test("accepts every setting as flag, as environment variable and in a TOML or JSON file", () => {
    const values: Record<string, unknown> = {
      name: "n7",
      data: "/d",
      http: "[::1]:1",
      listen: "h.example:2",
      dynamodb: "h.example:5",
      seeds: "a:1,[::1]:2",
      "http-hosts": "db.example,db2.example",
      "cors-origin":
        "HTTPS://App.example:443,http://127.0.0.1:3000,https://*.App.example/,Tauri://Localhost,https://pr-*.a.b",
      zone: "z",
      processes: "auto",
      partitions: "64",
      replicas: "5",
      advertise: "x:3",
      "http-advertise": "x:4",
      "gossip-interval": "20ms",
      "anti-entropy-interval": "30ms",
      "handoff-interval": "40ms",
      "hint-ttl": "50ms",
      "reap-interval": "7s",
      "message-life": "8s",
      "lww-history": "2h",
      "request-timeout": "60ms",
      "slow-request": "65ms",
      drain: "5s",
      "value-bytes-max": "70",
      "siblings-max": "80",
      "siblings-bytes-max": "90KiB",
      memory: "512mb",
      "order-cache-bytes": "64MiB",
      "no-hints": "true",
      "no-read-repair": "true",
      "no-anti-entropy": "true",
      auth: "true",
      "join-token": JOIN_TOKEN,
      tls: "/certs/n7",
      "tls-optional": "true",
      insecure: "true",
      "new-admin-token": "true",
      engine: "lmdb",
      "log-format": "json",
      "log-level": "warn",
      "change-zone": true,
      weight: "4",
      "change-weight": true,
      "dynamodb-provided": "encryption,recovery",
      "dynamodb-account": "012345678901",
    };
    expect(Object.keys(values).toSorted()).toEqual([...settingNames].toSorted());
    const byFlags = resolve(values).config;
    const env = Object.fromEntries(
      Object.entries(values).map(([name, value]) => [environmentName(name), String(value)]),
    );
    expect(resolve({}, env).config).toEqual(byFlags);
    expect(resolve({ config: file(JSON.stringify(values), "json") }).config).toEqual(byFlags);
    const native = { ...values, seeds: ["a:1", "[::1]:2"], partitions: 64, replicas: 5, "no-hints": true };
    expect(resolve({ config: file(JSON.stringify(native), "json") }).config).toEqual(byFlags);
    const toml = Object.entries(native).map(([name, value]) => `${name} = ${JSON.stringify(value)}`);
    expect(resolve({}, { KVORUM_CONFIG: file(toml.join("\n")) }).config).toEqual(byFlags);
    expect(byFlags).toMatchObject({
      weight: 4,
      changesWeight: true,
      http: { host: "::1", port: 1 },
      seeds: [
        { host: "a", port: 1 },
        { host: "::1", port: 2 },
      ],
      httpHosts: ["db.example", "db2.example"],
      corsOrigins: [
        "https://app.example",
        "http://127.0.0.1:3000",
        "https://*.app.example",
        "tauri://localhost",
        "https://pr-*.a.b",
      ],
      partitions: 64,
      replicas: 5,
      gossipIntervalMs: 20,
      valueBytesMax: 70,
      siblingsMax: 80,
      siblingsBytesMax: 90 * 1024,
      hints: false,
      readRepair: false,
      antiEntropy: false,
    });
  });

  test("a secret is in no message", () => {
    expect(() => resolve({ ...needed, "join-token": "kvorum_secret" })).toThrow(
      /^--join-token is not valid: (?!.*secret)/,
    );
  });

  test("leaves the numbers of partitions and replicas to the cluster, unless they are given", () => {
    expect(resolve(needed).config).toMatchObject({ partitions: undefined, replicas: undefined, seeds: [] });
  });

  test("ignores empty variables, and KVORUM_URL and KVORUM_TEST_*, which are for other programs", () => {
    const env = { KVORUM_SEEDS: "", KVORUM_URL: "http://x:1", KVORUM_TEST_LONG: "1", PATH: "/bin" };
    expect(resolve(needed, env).config.seeds).toEqual([]);
  });

  test("ignores the variables that Kubernetes sets for a service named kvorum", () => {
    const env = {
      KVORUM_SERVICE_HOST: "10.0.0.1",
      KVORUM_SERVICE_PORT: "7400",
      KVORUM_SERVICE_PORT_HTTP: "7400",
      KVORUM_PORT: "tcp://10.0.0.1:7400",
      KVORUM_PORT_7400_TCP: "tcp://10.0.0.1:7400",
      KVORUM_PORT_7400_TCP_PROTO: "tcp",
      KVORUM_PORT_7400_TCP_PORT: "7400",
      KVORUM_PORT_7400_TCP_ADDR: "10.0.0.1",
      KVORUM_PEERS_SERVICE_HOST: "10.0.0.2",
    };
    expect(resolve(needed, env).config.seeds).toEqual([]);
  });
});

describe("an invalid configuration is refused with one line", () => {
  test.each<[string, Record<string, unknown>, Record<string, string>, RegExp]>([
    ["a missing name", { name: "" }, {}, /^--name is "": 1-64 of A-Z/],
    ["a name of spaces", { name: "a b" }, {}, /^--name is "a b": 1-64 of A-Z a-z 0-9 \. _ -$/],
    ["an address without a port", { http: "127.0.0.1" }, {}, /^--http is "127.0.0.1": HOST:PORT such as/],
    ["IPv6 without brackets", { listen: "::1:7400" }, {}, /^--listen is "::1:7400": HOST:PORT such as .*\[::1\]:7401/],
    [
      "a page in place of an origin",
      { "cors-origin": "https://a.b/c" },
      {},
      /^--cors-origin is "https:\/\/a\.b\/c": an origin/,
    ],
    ...["*", "null", "file://x", "wss://a.b"].map(
      (origin) =>
        [`the origin ${origin}`, { "cors-origin": origin }, {}, /: an origin .* https:\/\/\*\.app\.example/] as const,
    ),
    ["a port in a name", { "http-hosts": "a.b:80" }, {}, /^--http-hosts is "a\.b:80": a host name without a port/],
    ["a port too high", { http: "h:65536" }, {}, /^--http is "h:65536": HOST:PORT .* 65535$/],
    ["a seed at port 0", {}, { KVORUM_SEEDS: "a:1,b:0" }, /^KVORUM_SEEDS is "a:1,b:0": HOST:PORT .* from 1 to 65535$/],
    [
      "partitions that are no power of two",
      { partitions: "100" },
      {},
      /^--partitions is "100": a power of two from 64/,
    ],
    ...["0", "-1", "1.5", "1e3", "1000001", "heavy"].map(
      (weight) =>
        [`the weight ${weight}`, { weight }, {}, /^--weight is ".*": a whole number from 1 to 1000000$/] as const,
    ),
    ["a change of weight without a weight", {}, { KVORUM_CHANGE_WEIGHT: "1" }, /^KVORUM_CHANGE_WEIGHT needs --weight/],
    ["too few partitions", { partitions: "32" }, {}, /^--partitions is "32": a whole number from 64 to 65536/],
    [
      "a duration without a unit",
      {},
      { KVORUM_GOSSIP_INTERVAL: "200" },
      /^KVORUM_GOSSIP_INTERVAL is "200": a duration/,
    ],
    ["a duration out of range", { "hint-ttl": "1ms" }, {}, /^--hint-ttl is "1ms": a duration .* from 10ms to 365d$/],
    ["a size in words", { "value-bytes-max": "4 megs" }, {}, /^--value-bytes-max is "4 megs": bytes, such as .*4MiB/],
    ["values too large", { "value-bytes-max": "17MiB" }, {}, /^--value-bytes-max is "17MiB": .* from 1B to 16MiB$/],
    ["a switch that is neither", {}, { KVORUM_NO_HINTS: "maybe" }, /^KVORUM_NO_HINTS is "maybe": true or false$/],
    [
      "an unknown variable",
      {},
      { KVORUM_GOSIP: "1s" },
      /^KVORUM_GOSIP in the environment is not a setting; the known settings are /,
    ],
    [
      "a misspelt variable",
      {},
      { KVORUM_SEED: "a:1" },
      /^KVORUM_SEED in .* is not a setting; did you mean KVORUM_SEEDS\?$/,
    ],
    ["every address bound, none told", { listen: "0.0.0.0:7401" }, {}, /^listen is "0.0.0.0".* --advertise HOST:PORT$/],
    ["a wildcard advertised", { advertise: "[::]:7401" }, {}, /^advertise is "::".* --advertise HOST:PORT$/],
    ["a file that is not there", { config: "/no/such.toml" }, {}, /^the config file \/no\/such\.toml cannot be read: /],
  ])("for %s", (_what, flags, env, line) => {
    expect(refusal(flags, env)).toMatch(line);
  });

  test("for a missing setting, which names the flag, the variable and the file", () => {
    expect(() => resolve({ name: "n1" })).toThrow(
      "data is missing: give --data, KVORUM_DATA, or data in a config file",
    );
  });

  test("for a mistake in a file, which names the file", () => {
    const unknown = file(`gossip_interval = "1s"`);
    expect(refusal({ config: unknown })).toContain(
      `gossip_interval in ${unknown} is not a setting; did you mean gossip-interval?`,
    );
    expect(refusal({ config: file(`hint-tll = "1s"`) })).toMatch(/did you mean hint-ttl\?$/);
    const bad = file(`gossip-interval = 200`);
    expect(refusal({ config: bad })).toMatch(/^gossip-interval in .* is 200: a duration such as 200ms/);
    expect(refusal({ config: file(`seeds = ["a:1", 2]`) })).toMatch(/^seeds in .* is \["a:1",2\]: /);
    expect(refusal({ config: file(`partitions = 64.5`) })).toMatch(/is 64.5: a whole number/);
    expect(refusal({ config: file(`no-hints = "ja"`) })).toMatch(/is "ja": true or false/);
    expect(refusal({ config: file(`http =\n`) })).toMatch(/is malformed: line 1, column \d+: /);
    expect(refusal({ config: file(`{"name":`, "json") })).toMatch(/is malformed: /);
    expect(refusal({ config: file(`{ // a note\n"weight": NaN }`, "json") })).toContain("NaN at line 2, column 11");
    expect(refusal({ config: file(`["name"]`, "json") })).toMatch(/is malformed: it does not contain named settings/);
    expect(refusal({ config: file(`{"__proto__": "x"}`, "json") })).toMatch(/^__proto__ in .* is not a setting/);
  });
});

describe("a node that other machines can reach", () => {
  const all = { ...needed, http: "127.0.0.1:7400", listen: "10.0.0.1:7401" };
  const safe = { auth: true, tls: "/certs/n1" };

  test.each([
    [
      "nothing",
      {},
      "10.0.0.1:7401: require authentication with --auth and encrypt with --tls, or allow unprotected access " +
        "with --insecure",
    ],
    ["tokens alone", { auth: true }, "10.0.0.1:7401: encrypt with --tls, or"],
    ["TLS alone", { tls: "/certs/n1" }, "10.0.0.1:7401: require authentication with --auth, or"],
    ["optional TLS", { ...safe, "tls-optional": true }, "10.0.0.1:7401: leave out --tls-optional, or"],
    ["an open HTTP port", { listen: "127.0.0.1:1", http: "db1:7400" }, "db1:7400: require authentication"],
  ])("is refused with %s", (_what, flags, reason) => {
    expect(refusal({ ...all, ...flags })).toContain(reason);
  });

  test("I1771: --http-hosts needs --auth or --insecure, also on loopback", () => {
    const proxied = { ...needed, "http-hosts": "db.example" };
    expect(refusal(proxied)).toMatch(/--http-hosts.*--auth.*--insecure/);
    expect(
      [{ auth: true }, { insecure: true }].map((more) => isExposed(resolve({ ...proxied, ...more }).config)),
    ).toEqual([false, true]);
  });

  test("starts with tokens and TLS, or with --insecure", () => {
    expect(isExposed(resolve({ ...all, ...safe }).config)).toBe(false);
    expect(isExposed(resolve({ ...all, tls: "/certs/n1", "join-token": JOIN_TOKEN }).config)).toBe(false);
    expect(isExposed(resolve({ ...all, insecure: true }).config)).toBe(true);
    for (const local of ["127.0.0.2:1", "[::1]:1", "localhost:1"])
      expect(isExposed(resolve({ ...needed, listen: local, http: local, insecure: true }).config)).toBe(false);
  });
});

test("a node whose HTTP port listens on all addresses advertises it under its peer address", () => {
  const { config } = resolve({
    ...needed,
    http: "0.0.0.0:80",
    advertise: "node1:7401",
    listen: "0.0.0.0:7401",
    insecure: true,
  });
  expect(config.httpAdvertise).toEqual({ host: "node1", port: 80 });
});

test("sizes such as 16MiB are parsed and formatted", () => {
  for (const [text, bytes] of [
    ["70B", 70],
    ["512KiB", 512 * 1024],
    ["16MiB", 16 * 1024 * 1024],
  ] as const) {
    expect(parseSize(text)).toBe(bytes);
    expect(formatSize(bytes)).toBe(text);
  }
  expect([parseSize("4096"), parseSize("1.5MiB"), parseSize("1 KiB")]).toEqual([4096, 1.5 * 1024 * 1024, 1024]);
  for (const text of ["4Mi", "4mb", "4M", "4096 kB"]) expect(parseSize(text)).toBe(4 * 1024 * 1024);
  // A script that computes a size may pass a fraction, which 0.1.0 rounded.
  expect(["699050.67", "2048.5B"].map((text) => parseSize(text))).toEqual([699_051, 2049]);
  for (const text of ["", "MiB", "-1", "1e3", "1.024", "512.000", "1,5MB", "4Mbit"])
    expect(parseSize(text)).toBeUndefined();
});

test("durations such as 200ms are parsed and formatted", () => {
  const pairs: readonly [string, number][] = [
    ["200ms", 200],
    ["10s", 10_000],
    ["90s", 90_000],
    ["3h", 10_800_000],
    ["2d", 172_800_000],
  ];
  for (const [text, ms] of pairs) {
    expect(parseDuration(text)).toBe(ms);
    expect(formatDuration(ms)).toBe(text);
  }
  expect(parseDuration("1.5s")).toBe(1500);
  expect(parseDuration("0")).toBe(0);
  for (const text of ["1h30m", "1H30M", " 1 hour 30 min ", "1.5H", "5400 s"])
    expect(parseDuration(text)).toBe(5_400_000);
  expect(parseDuration("1w")).toBe(parseDuration("7d"));
  for (const text of ["", "5", "s", "-1s", "1e3s", "1sm", "1M", "1y", "1m30", "30m1h", "1h1h", "1,5h"])
    expect(parseDuration(text)).toBeUndefined();
});

test("addresses such as [::1]:7400 are parsed and formatted", () => {
  for (const text of ["127.0.0.1:7400", "[::1]:7400", "a-b_c.example:0", "localhost:65535"]) {
    const address = parseAddress(text);
    expect(address).toBeDefined();
    expect(address && formatAddress(address)).toBe(text);
  }
  for (const text of ["", ":1", "h:", "h:x", "h:1:2", "[h]:1", "[::1]", "::1", "h:65536", "a b:1", "h:-1", "h/x:1"]) {
    expect(parseAddress(text)).toBeUndefined();
  }
  expect(["0.0.0.0", "::", "0:0:0:0:0:0:0:0", "127.0.0.1", "::1"].map((host) => isWildcard({ host, port: 1 }))).toEqual(
    [true, true, true, false, false],
  );
});

test("a file is read as editors save it", () => {
  const toml = 'name = "n1"\r\ndata = "~/café"\r\ndrain =\u00a00\r\nzone = 1\r\n';
  const json = '// n1\n{"name":"n1","data":"~/café",\u00a0"drain":0,"zone":1, /* last */}';
  const meant = resolve({ name: "n1", data: join(homedir(), "café"), zone: "1" }).config;
  for (const [text, ending] of [
    [toml, "toml"],
    [json, "JSON"],
    [json, "conf"],
  ] as const) {
    const utf16 = (): Buffer => Buffer.from(`\ufeff${text}`, "utf16le");
    for (const bytes of [text, `\ufeff${text}`, utf16(), utf16().swap16()]) {
      expect(resolve({ config: file(bytes, ending) }).config).toEqual(meant);
    }
  }
  expect(resolve({ config: file('{"name":"n1","data":"/a//b,]"}', "json") }).config.data).toBe("/a//b,]");
  expect(() => resolve({ config: file(Buffer.from('name = "n1"\ndata = "café"', "latin1")) })).toThrow(
    "a path in UTF-8",
  );
  expect(refusal({ data: "$STATE/kvorum" })).toContain("without variables");
});

test("values may have capitals, and white space around them", () => {
  const env = {
    KVORUM_LOG_LEVEL: "WARN\r",
    KVORUM_NO_HINTS: "True",
    KVORUM_REPLICAS: " 5",
    KVORUM_HTTP: "127.0.0.1:9 ",
  };
  expect(resolve(needed, env).config).toMatchObject({ logLevel: "warn", hints: false, replicas: 5, http: { port: 9 } });
});

test("an embedded node's error does not quote a malformed join token", () => {
  const opening = () => openConfigOf({ data: "unused", joinToken: "kv_almost-the-secret" });
  expect(opening).toThrow("joinToken is not valid");
});
