/** Does what `docker build` and `docker run` do with `deploy/Dockerfile`, in a folder and without a container engine. It needs root. */
import { execFile, spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { cpSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const run = promisify(execFile);
const checkout = fileURLToPath(new URL("../..", import.meta.url));
/** The variables that Docker gives to a container whose user has no name. */
const GIVEN = { PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", HOME: "/" };
/** The caller has built the checkout, which stands for the result of this command. */
const BUILD = "npm ci && npm run bundle";

/** As `docker run --read-only --tmpfs /tmp`. The arguments are the image's folder, its volume, and the command. */
const MOUNTS = `set -e; root=$0 volume=$0$1; shift
  ip link set lo up
  mount --bind "$root" "$root"
  mount --bind "$volume" "$volume"
  mount --rbind /dev "$root/dev"
  mount -t proc proc "$root/proc"
  mount -t tmpfs tmpfs "$root/tmp"
  mount -o remount,bind,ro "$root"
  exec "$@"`;

export interface Image {
  /** The folder with the files of the last stage. */
  readonly root: string;
  readonly user: string;
  readonly env: Readonly<Record<string, string>>;
  readonly volume: string;
  readonly command: readonly string[];
  readonly healthCheck: readonly string[];
}

interface Instruction {
  readonly verb: string;
  readonly text: string;
  /** Without flags such as `--from`. */
  readonly words: readonly string[];
}

const flagOf = ({ text }: Instruction, name: string): string | undefined =>
  new RegExp(`--${name}=(\\S+)`).exec(text)?.[1];

/** The instructions of each stage, beginning with its `FROM`. */
function readStages(): Instruction[][] {
  let text = readFileSync(join(checkout, "deploy/Dockerfile"), "utf8").replaceAll("\\\n", " ");
  for (const [, name, value = ""] of text.matchAll(/^ARG (\w+)=(.*)/gm)) text = text.replaceAll(`\${${name}}`, value);
  const instructionsOf = (stage: string): Instruction[] =>
    [...stage.matchAll(/^([A-Z]+) (.*)/gm)].map(([, verb = "", text = ""]) => ({
      verb,
      text,
      words: text.split(/ +/).filter((word) => !word.startsWith("--")),
    }));
  return text
    .split(/^(?=FROM )/m)
    .slice(1)
    .map(instructionsOf);
}

/** Builds the last stage in `folder`. */
export async function buildImage(folder: string): Promise<Image> {
  const stages = readStages();
  const [from, ...last] = stages.pop() as [Instruction, ...Instruction[]];
  const root = join(folder, "image");
  await unpackDebian(from.words[0] ?? "", root);
  const earlier = new Map<string | undefined, Files>();
  for (const stage of stages) earlier.set(stage[0]?.words.at(-1), await filesOfStage(stage, folder));

  for (const instruction of last) {
    if (instruction.verb === "COPY") await copy(instruction, earlier.get(flagOf(instruction, "from")), root);
    else if (!["USER", "ENV", "VOLUME", "EXPOSE", "HEALTHCHECK", "ENTRYPOINT", "CMD"].includes(instruction.verb))
      throw new Error(`this test cannot do ${instruction.verb} in the last stage`);
  }
  const all = (verb: string): Instruction[] => last.filter((each) => each.verb === verb);
  const listOf = (verb: string): string[] => JSON.parse(/\[.*/.exec(all(verb).at(-1)?.text ?? "")?.[0] ?? "[]");
  return {
    root,
    user: all("USER").at(-1)?.text ?? "0:0",
    env: Object.fromEntries(all("ENV").flatMap(({ words }) => words.map((word) => word.split("=")))),
    volume: listOf("VOLUME")[0] ?? "",
    command: [...listOf("ENTRYPOINT"), ...listOf("CMD")],
    healthCheck: listOf("HEALTHCHECK"),
  };
}

/** Debian's slim image has the essential packages, apt, and a few more. So what runs with these also runs there. */
async function unpackDebian(image: string, root: string): Promise<void> {
  const [, suite] = /\/debian:(\w+)-slim$/.exec(image) ?? [];
  if (suite === undefined) throw new Error(`this test cannot unpack ${image}`);
  const packages = ["--variant=extract", "--include=?essential", "--include=apt"];
  await run("mmdebstrap", [...packages, suite, root, `deb http://deb.debian.org/debian ${suite} main`]);
  // The container engine adds these.
  mkdirSync(join(root, "proc"), { recursive: true });
  writeFileSync(join(root, "etc/hosts"), "127.0.0.1 localhost\n");
}

/** Finds the files of a stage that match a pattern. */
type Files = (pattern: string) => string[];

/** This machine stands for the image of Node.js. The commands of a stage run in the checkout, with their absolute paths moved into `folder`. */
async function filesOfStage([from, ...steps]: readonly Instruction[], folder: string): Promise<Files> {
  if (!from?.words[0]?.includes("/node:")) throw new Error(`this test cannot do FROM ${from?.text}`);
  if (steps.length === 0)
    return (pattern) => (pattern === "/usr/local/bin/node" ? [process.execPath] : globSync(pattern));
  const own = join(folder, `stage-${from.words.at(-1)}`);
  for (const { verb, text } of steps) {
    if (verb !== "RUN" || text === BUILD) continue;
    await run("sh", ["-c", text.replaceAll(" /", ' "$0"/'), own], { cwd: checkout });
  }
  return (pattern) => globSync(join(own, pattern));
}

async function copy(instruction: Instruction, files: Files | undefined, root: string): Promise<void> {
  const target = instruction.words.at(-1) ?? "";
  const owner = flagOf(instruction, "chown");
  for (const pattern of instruction.words.slice(0, -1)) {
    const sources = files?.(pattern) ?? [];
    if (sources.length === 0) throw new Error(`COPY ${instruction.text} finds no ${pattern}`);
    for (const source of sources) {
      if (statSync(source).isDirectory()) {
        const to = join(root, target);
        cpSync(source, to, { recursive: true, verbatimSymlinks: true });
        if (owner !== undefined) await run("chown", ["-h", owner, ...globSync("**/*", { cwd: source })], { cwd: to });
      } else {
        const to = join(root, target, target.endsWith("/") ? basename(source) : "");
        cpSync(source, to, { dereference: true });
        if (owner !== undefined) await run("chown", [owner, to]);
      }
    }
  }
}

/** The image's command as process 1, on a read-only file system, in a network that has only loopback. */
export class Container {
  readonly child: ChildProcessWithoutNullStreams;
  output = "";
  readonly #env: NodeJS.ProcessEnv;
  readonly #chroot: readonly string[];

  constructor({ root, user, env, volume, command }: Image, settings: Readonly<Record<string, string>>) {
    this.#env = { ...GIVEN, ...env, ...settings };
    this.#chroot = ["chroot", `--userspec=${user}`, root];
    const isolated = ["--mount", "--net", "--pid", "--fork", "sh", "-c", MOUNTS, root, volume];
    this.child = spawn("unshare", [...isolated, ...this.#chroot, ...command], { env: this.#env });
    for (const stream of [this.child.stdout, this.child.stderr]) stream.on("data", (text) => (this.output += text));
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** The id that the container's process 1 has on this machine. */
  get pid(): number {
    const { pid } = this.child;
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"));
  }

  /** As `docker exec`. Returns the output. */
  async exec(...command: string[]): Promise<string> {
    const entering = ["--target", String(this.pid), "--mount", "--net", "--pid"];
    return (await run("nsenter", [...entering, ...this.#chroot, ...command], { env: this.#env })).stdout;
  }
}
