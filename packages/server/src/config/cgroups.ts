/**
 * Reads the memory limit that Linux's control groups put on this process (I982). `process.constrainedMemory()` would miss
 * the limit of a pod or a slice.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";

interface Mount {
  readonly point: string;
  /** The group that is at the top of the mount. A container often sees only its own group and those below it. */
  readonly group: string;
}

/** The lowest limit of the process's group and of those above it, in bytes; Infinity if there is none. */
export function cgroupMemoryLimit(root: string): number {
  const limits: number[] = [];
  for (const line of textOf(root, "proc/self/cgroup").split("\n")) {
    const [, controllers = "", group] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    const version = controllers === "" ? 2 : 1;
    if (group === undefined || (version === 1 && !controllers.split(",").includes("memory"))) continue;
    for (const mount of mountsOf(root, version))
      for (const folder of foldersOf(group, mount)) limits.push(...limitsIn(join(root, folder), version));
  }
  return Math.min(...limits.filter((limit) => limit > 0));
}

function limitsIn(folder: string, version: 1 | 2): number[] {
  if (version === 2) return ["memory.max", "memory.high"].map((file) => Number(textOf(folder, file)));
  // This line includes the limits of parents that a container cannot see. Version 2 has nothing like it.
  const [, inherited] = /^hierarchical_memory_limit (\d+)$/m.exec(textOf(folder, "memory.stat")) ?? [];
  return [Number(textOf(folder, "memory.limit_in_bytes")), Number(inherited)];
}

/** Where the groups of the memory controller are mounted; the usual place if the system does not say. */
function mountsOf(root: string, version: 1 | 2): Mount[] {
  const mounts = textOf(root, "proc/self/mountinfo")
    .split("\n")
    .flatMap((line) => {
      const [mount = "", system = ""] = line.split(" - ");
      const [, , , group = "", point = ""] = mount.split(" ").map(unescaped);
      const [type, , options = ""] = system.split(" ");
      const isIt = version === 2 ? type === "cgroup2" : type === "cgroup" && options.split(",").includes("memory");
      return isIt ? [{ point, group }] : [];
    });
  return mounts.length > 0 ? mounts : [{ point: `/sys/fs/cgroup${version === 1 ? "/memory" : ""}`, group: "/" }];
}

/** The folders of a group and of its parents, as far as the mount has them. */
function foldersOf(group: string, mount: Mount): string[] {
  const names = namesIn(group);
  const top = namesIn(mount.group);
  const below = top.every((name, at) => name === names[at]) ? names.slice(top.length) : names;
  // The group is outside of the process's cgroup namespace, so the mount shows neither it nor a parent.
  if (below.includes("..")) return [];
  return [mount.point, ...below.map((_, at) => join(mount.point, ...below.slice(0, at + 1)))];
}

function namesIn(path: string): string[] {
  return path.split("/").filter((name) => name !== "");
}

/** `mountinfo` writes spaces and backslashes as octal numbers. The names of systemd's units often have backslashes. */
function unescaped(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

function textOf(folder: string, file: string): string {
  try {
    return readFileSync(join(folder, file), "utf8");
  } catch {
    return "";
  }
}
