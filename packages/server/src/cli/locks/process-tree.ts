/**
 * A child process and all that it has started. A process group would be simpler, but Node.js makes one only by detaching the
 * command from its terminal. Then it cannot ask for a password, and gets neither Ctrl-C nor Ctrl-Z.
 */
import { spawnSync, type ChildProcess } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

interface Running {
  readonly pid: number;
  readonly parent: number;
  /** Tells it from a later process with the same id. */
  readonly began: string;
}

const LOOK_MS = 1_000;
const ENDED_LOOK_MS = 50;

export class ProcessTree {
  #child: ChildProcess | undefined;
  /** When each descendant began, by its id. */
  #descendants = new Map<number, string>();
  /** Once a parent has ended, as a shell does at Ctrl-C, nothing tells whose its children were. So they are noted before. */
  readonly #looking = setInterval(() => this.#look(), LOOK_MS).unref();

  constructor(child: ChildProcess) {
    this.#child = child;
  }

  signal(signal: NodeJS.Signals): void {
    this.#look();
    this.#child?.kill(signal);
    for (const pid of this.#descendants.keys()) {
      try {
        process.kill(pid, signal);
      } catch {
        // It has just ended, or is another user's.
      }
    }
  }

  /** Resolves when no descendant runs any more. */
  async ended(): Promise<void> {
    for (this.#look(); this.#descendants.size > 0; this.#look()) await sleep(ENDED_LOOK_MS);
  }

  /** Leaves alone what still runs. */
  forget(): void {
    clearInterval(this.#looking);
    this.#child = undefined;
    this.#descendants.clear();
  }

  #look(): void {
    const child = this.#child;
    const root = child?.exitCode === null && child.signalCode === null ? child.pid : undefined;
    const all = process.platform === "linux" ? listedInProc() : listedByPs();
    const found = new Set(
      all.filter(({ pid, parent, began }) => parent === root || this.#descendants.get(pid) === began),
    );
    // The loop also visits what it adds.
    for (const { pid } of found) for (const each of all) if (each.parent === pid) found.add(each);
    this.#descendants = new Map([...found].map(({ pid, began }) => [pid, began]));
  }
}

/** Many containers have no `ps`. */
function listedInProc(): Running[] {
  return orNone(() => readdirSync("/proc"))
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) =>
      orNone(() => {
        const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
        // The program's name, in parentheses, may hold any character.
        const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
        return fields[0] === "Z" ? [] : [{ pid: Number(pid), parent: Number(fields[1]), began: fields[19] ?? "" }];
      }),
    );
}

/** Empty on a system without `ps`. */
function listedByPs(): Running[] {
  const columns = ["pid", "ppid", "state", "lstart"].flatMap((name) => ["-o", `${name}=`]);
  const { stdout } = spawnSync("ps", ["-A", ...columns], { encoding: "latin1" });
  const rows = [...(stdout ?? "").matchAll(/^ *(\d+) +(\d+) +[^Z ]\S* +(.+)$/gm)];
  return rows.map(([, pid, parent, began = ""]) => ({ pid: Number(pid), parent: Number(parent), began }));
}

function orNone<T>(read: () => T[]): T[] {
  try {
    return read();
  } catch {
    return [];
  }
}
