/** A real memory limit for one node: a new control group below that of the test. No other group is changed. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "./until.js";

const VERSIONS = [
  { line: /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m, mount: "/sys/fs/cgroup/memory", limit: "memory.limit_in_bytes" },
  { line: /^0::(.*)$/m, mount: "/sys/fs/cgroup", limit: "memory.max" },
] as const;

export class Cgroup {
  private constructor(
    private readonly folder: string,
    private readonly limitFile: string,
  ) {}

  /** Returns the reason instead, if this machine does not allow such a group. */
  static create(limitMiB: number): Cgroup | string {
    let made: string | undefined;
    try {
      const groups = readFileSync("/proc/self/cgroup", "utf8");
      const version = VERSIONS.find(({ line }) => line.test(groups));
      if (version === undefined) return "this process is in no cgroup that limits memory";
      const own = join(version.mount, version.line.exec(groups)?.[1] ?? "");
      if (!existsSync(join(own, "cgroup.procs"))) return `this process's cgroup is not mounted at ${own}`;
      const folder = join(own, `kvorum-test-${process.pid}`);
      mkdirSync(folder);
      made = folder;
      // In version 2, a child has this file only if its parent has delegated the controller.
      if (!existsSync(join(folder, version.limit))) throw new Error("its children have no memory controller");
      const group = new Cgroup(folder, version.limit);
      group.setLimit(limitMiB);
      return group;
    } catch (error) {
      if (made !== undefined) rmdirSync(made);
      return `no cgroup can be made below this process's own: ${(error as Error).message}`;
    }
  }

  /** A command's prefix that moves its process into the group before it runs. */
  get wrapper(): readonly string[] {
    return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', join(this.folder, "cgroup.procs")];
  }

  setLimit(limitMiB: number): void {
    writeFileSync(join(this.folder, this.limitFile), String(limitMiB * 2 ** 20));
  }

  /** Waits until the group's processes have ended. */
  async remove(): Promise<void> {
    await until("the cgroup is empty", () => readFileSync(join(this.folder, "cgroup.procs"), "utf8") === "");
    rmdirSync(this.folder);
  }
}
