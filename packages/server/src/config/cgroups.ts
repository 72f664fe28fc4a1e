/**
 * Reads the memory limit that Linux's control groups (cgroups) put on this process (I982).
 * `process.constrainedMemory()` would miss the limit of a parent group, such as a Kubernetes pod or a systemd slice.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";

interface Mount {
  readonly point: string;
  /**
   * The path of the cgroup that appears as the mount's root. A container often sees only its own group and those below
   * it.
   */
  readonly group: string;
}

/**
 * The lowest memory limit that can be read for the process's cgroup and its ancestors, in bytes; Infinity if there is
 * none. `root` is the directory that holds `proc` and `sys`, normally `/`.
 */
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
  // In cgroup v1, the line `hierarchical_memory_limit` also reflects the limits of parent groups, even of those that a
  // container cannot see. Cgroup v2 has no such line.
  const [, inherited] = /^hierarchical_memory_limit (\d+)$/m.exec(textOf(folder, "memory.stat")) ?? [];
  return [Number(textOf(folder, "memory.limit_in_bytes")), Number(inherited)];
}

/**
 * Finds the mounts of the cgroup file system that can show memory limits: all of version 2, and of version 1 those with
 * the memory controller. If `/proc/self/mountinfo` lists none, it assumes the usual path.
 */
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

/** The directories of a cgroup and of those of its ancestors that are visible in the mount. */
function foldersOf(group: string, mount: Mount): string[] {
  const names = namesIn(group);
  const top = namesIn(mount.group);
  const below = top.every((name, at) => name === names[at]) ? names.slice(top.length) : names;
  // A `..` means that the process's cgroup is outside of its cgroup namespace, so the mount shows neither that group
  // nor a parent of it.
  if (below.includes("..")) return [];
  return [mount.point, ...below.map((_, at) => join(mount.point, ...below.slice(0, at + 1)))];
}

function namesIn(path: string): string[] {
  return path.split("/").filter((name) => name !== "");
}

/**
 * Decodes a field of `/proc/self/mountinfo`, which writes spaces and backslashes as octal numbers. The names of
 * systemd's units often have backslashes.
 */
function unescaped(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

function textOf(folder: string, file: string): string {
  try {
    return readFileSync(join(folder, file), "utf8");
  } catch (error) {
    // A process without free file descriptors cannot read its limit, and must not conclude that it has none.
    if (["EMFILE", "ENFILE", "ENOMEM"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    return "";
  }
}
