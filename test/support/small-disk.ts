/** A small file system for one node, which outlives the node's restarts. It is a tmpfs in the namespace of a process that only holds it. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, statfsSync } from "node:fs";
import { onTestFinished } from "vitest";
import type { KvorumNode } from "./node.js";

export interface SmallDisk {
  /** The node's data folder, as this process reaches it. */
  readonly path: string;
  freeBytes(): number;
  /** Lets another program take every free byte. */
  crowd(): void;
  /** Deletes the files of that program. */
  uncrowd(): void;
}

/** Restarts the node with its data folder on such a disk. */
export async function onSmallDisk(node: KvorumNode, megabytes: number): Promise<SmallDisk> {
  const { data } = node.options;
  await node.stop();
  const script = `cp -a "$0" "$0.copy" && mount -t tmpfs -o size=${megabytes}m kvorum "$0" && cp -a "$0.copy/." "$0" && echo && exec cat`;
  const holder = spawn("unshare", ["--map-root-user", "--mount", "sh", "-c", script, data]);
  onTestFinished(() => void holder.kill());
  const [mounted] = await Promise.race([once(holder.stdout, "data"), once(holder, "exit")]);
  if (!Buffer.isBuffer(mounted)) throw new Error("a tmpfs could not be mounted");
  await node.start({
    wrapper: ["nsenter", "--target", `${holder.pid}`, "--user", "--mount", "--preserve-credentials"],
  });
  const path = `/proc/${holder.pid}/root${data}`;
  return {
    path,
    freeBytes: () => statfsSync(path).bavail * statfsSync(path).bsize,
    crowd: () => void execFileSync("sh", ["-c", 'cat /dev/zero >> "$0/ballast" || true', path], { stdio: "ignore" }),
    uncrowd: () => rmSync(`${path}/ballast`),
  };
}
