// tier: more
/** The files in `deploy/` start nodes: their settings exist, and have allowed values. */
import { spawnSync } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { Net } from "./support/netns.js";
import { kvorum, spawnKvorum, type ProgramOptions } from "./support/program.js";
import { until } from "./support/until.js";

const read = (name: string): Promise<string> =>
  readFile(fileURLToPath(new URL(`../deploy/${name}`, import.meta.url)), "utf8");

/** The settings with which a node would start in this environment. An unknown variable or a wrong value ends the command with code 2. */
async function settingsIn(
  env: Readonly<Record<string, string>>,
): Promise<Readonly<Record<string, { value: unknown }>>> {
  const { code, stdout, stderr } = await kvorum(["config", "--json"], { env });
  expect(code, stderr).toBe(0);
  return JSON.parse(stdout.toString()) as Readonly<Record<string, { value: unknown }>>;
}

async function imageEnvironment(): Promise<Record<string, string>> {
  const dockerfile = (await read("Dockerfile")).replaceAll("\\\n", " ");
  return Object.fromEntries(
    [...dockerfile.matchAll(/(KVORUM_\w+)=(\S+)/g)].map(([, name, value]) => [name, value]),
  ) as Record<string, string>;
}

it("compose.yaml starts three members that find each other and keep their data", async () => {
  const { services, volumes } = parse(await read("compose.yaml"), { merge: true }) as {
    readonly services: Readonly<
      Record<string, { environment: Record<string, string>; volumes: string[]; read_only: boolean }>
    >;
    readonly volumes: object;
  };
  expect(Object.keys(services)).toEqual(["n1", "n2", "n3"]);
  for (const [name, service] of Object.entries(services)) {
    const settings = await settingsIn({ ...(await imageEnvironment()), ...service.environment });
    expect(settings["name"]?.value).toBe(name);
    expect(settings["seeds"]?.value).toBe(
      Object.keys(services)
        .map((each) => `${each}:7401`)
        .join(","),
    );
    expect(settings["advertise"]?.value).toBe(`${name}:7401`);
    expect(settings["dynamodb"]?.value).toBe("0.0.0.0:7402");
    expect([service.volumes, service.read_only]).toEqual([[`${name}:/data`], true]);
  }
  expect(Object.keys(volumes)).toEqual(["n1", "n2", "n3"]);
});

it("the members of compose.yaml, each with a network of its own, do what docs/guide/deployment.md asks of them", async () => {
  const { services } = parse(await read("compose.yaml"), { merge: true }) as {
    readonly services: Readonly<Record<string, { environment: Record<string, string> }>>;
  };
  const net = new Net(Object.keys(services));
  onTestFinished(() => net.destroy());
  const folder = await mkdtemp(join(tmpdir(), "kvorum-compose-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
  await writeFile(join(folder, "hosts"), net.hosts.map(({ address, name }) => `${address} ${name}\n`).join(""));
  // In place of Docker's name server.
  const withNames = [
    "unshare",
    "--mount",
    "sh",
    "-c",
    'mount --bind "$0" /etc/hosts && exec "$@"',
    join(folder, "hosts"),
  ];
  const containers = new Map<string, ProgramOptions>();
  for (const { name, enter } of net.hosts) {
    const env = { ...(await imageEnvironment()), ...services[name]?.environment, KVORUM_DATA: join(folder, name) };
    containers.set(name, { env, wrapper: [...enter, ...withNames] });
    const member = spawnKvorum(["start"], containers.get(name));
    onTestFinished(() => void member.kill("SIGKILL"));
  }
  for (const [name, inside] of containers)
    await until(`${name} is healthy`, async () => (await kvorum(["health"], inside)).code === 0);
  const page = await read("../docs/guide/deployment.md");
  let printed = "";
  for (const [, name = "", command = ""] of page.matchAll(/^docker compose exec (\w+) kvorum (.*)$/gm)) {
    const { code, stdout, stderr } = await kvorum(command.replaceAll("'", "").split(" "), containers.get(name));
    expect(code, stderr).toBe(0);
    printed = stdout.toString();
  }
  expect(JSON.parse(printed)).toEqual({ items: ["book"] });
});

it("the container of docs/guide/deployment.md has settings that exist", async () => {
  const page = await readFile(new URL("../docs/guide/deployment.md", import.meta.url), "utf8");
  const given = [...page.matchAll(/-e (KVORUM_\w+)=(\S+)/g)].map(([, name = "", value = ""]) => [name, value] as const);
  expect(given.length).toBeGreaterThan(4);
  const env = Object.fromEntries(given.map(([name, value]) => [name, value.replace("…", "0".repeat(52))]));
  expect(await settingsIn({ ...(await imageEnvironment()), ...env })).toMatchObject({
    name: { value: "n1" },
    advertise: { value: "10.0.0.1:7401" },
  });
});

it("the chart installs the version of the packages, and its schema knows all its values", async () => {
  const { version } = JSON.parse(
    await readFile(new URL("../packages/server/package.json", import.meta.url), "utf8"),
  ) as { version: string };
  expect(parse(await read("helm/Chart.yaml"))).toMatchObject({ version, appVersion: version });
  const { properties } = JSON.parse(await read("helm/values.schema.json")) as { properties: object };
  expect(
    Object.keys(properties)
      .filter((name) => name !== "global")
      .toSorted(),
  ).toEqual(Object.keys(parse(await read("helm/values.yaml")) as object).toSorted());
});

it("the example in kvorum.service has settings that exist", async () => {
  const unit = await read("kvorum.service");
  const example = [...unit.matchAll(/^# {3}(.+)$/gm)].map(([, line]) => line).join("\n");
  expect(example).toContain("listen");
  const names = [...example.matchAll(/^(\S+) = /gm)].map(([, name]) => name as string);
  const known = await kvorum(["start", "--help"]);
  for (const name of names) expect(known.stdout.toString()).toContain(`--${name} `);
});

it("systemd starts a node again whose address is not there yet, but not one with a wrong setting", async () => {
  const unit = await read("kvorum.service");
  expect(unit).toMatch(/^StartLimitIntervalSec=0$[^]*^\[Service\]$[^]*^Restart=on-failure$/m);
  const final = /^RestartPreventExitStatus=(.*)$/m.exec(unit)?.[1]?.split(" ").map(Number);
  const folder = await mkdtemp(join(tmpdir(), "kvorum-unit-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  // A network of its own, which has no address but that of loopback.
  const start = (...flags: string[]) =>
    kvorum(["start", "--name", "n1", "--data", join(folder, `${flags.length}`), "--insecure", ...flags], {
      wrapper: ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"],
    });
  const addresses = ["--listen", "10.0.0.1:7401", "--http", "10.0.0.1:7400"];
  for (const flags of [addresses, [...addresses, "--processes", "1"]]) {
    const late = await start(...flags);
    expect([late.code, late.stderr]).toEqual([1, expect.stringContaining("can't be bound")]);
  }
  expect(final).not.toContain(1);
  expect(final).toContain((await start("--listen", "no address")).code);
});

it("git and Docker ignore the key of `certs init`, in this checkout and in any other", async () => {
  expect(await read("../.dockerignore")).toMatch(/^\*\*\/ca\.key$/m);
  const folder = await mkdtemp(join(tmpdir(), "kvorum-project-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const project = join(folder, "shop");
  const cwd = join(folder, "shop", "ops");
  await mkdir(cwd, { recursive: true });
  await writeFile(join(folder, "Dockerfile"), "");
  await writeFile(join(project, ".dockerignore"), "node_modules");
  const git = (...args: string[]): string => spawnSync("git", args, { cwd: project, encoding: "utf8" }).stdout;
  git("init");
  for (const args of [["init"], ["node", "n1"], ["init", "--dir", "."]])
    expect((await kvorum(["certs", ...args], { cwd })).code).toBe(0);
  const seen = git("ls-files", "--others", "--exclude-standard");
  expect(seen).toContain("ops/certs/n1/tls.crt");
  expect(seen).not.toContain(".key");
  expect(await readFile(join(project, ".dockerignore"), "utf8")).toBe("node_modules\n**/ca.key\n");
  expect(await readdir(folder), "nothing outside of the checkout").toEqual(["Dockerfile", "shop"]);
});
