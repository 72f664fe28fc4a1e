/**
 * Tracks a child process and all its descendants. A process group would be simpler, but Node.js creates one only by
 * detaching the command from its terminal. Then the command could not ask for a password, and would get neither Ctrl-C
 * nor Ctrl-Z.
 */
import { spawnSync, type ChildProcess } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

interface Running {
  readonly pid: number;
  readonly parent: number;
  /** The process's start time, which distinguishes it from a later process with the same id. */
  readonly began: string;
}

const LOOK_MS = 1_000;
const ENDED_LOOK_MS = 50;

export class ProcessTree {
  #child: ChildProcess | undefined;
  /**
   * The start time of each descendant, by its process id. The system may reuse an id for an unrelated process, which
   * must not be signalled, and which is recognized by its different start time.
   */
  #descendants = new Map<number, string>();
  /**
   * The timer that records the child's descendants periodically, so that they can be signalled later. Searching only
   * when a signal is due would miss some: once a process has ended, as a shell does at Ctrl-C, the system no longer
   * shows it as the parent of its children.
   */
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
        // The process has just ended, or belongs to another user.
      }
    }
  }

  /** Resolves when all descendants that have been found have ended. */
  async ended(): Promise<void> {
    for (this.#look(); this.#descendants.size > 0; this.#look()) await sleep(ENDED_LOOK_MS);
  }

  /** Stops tracking, without ending the processes that still run. */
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
    // Iterating a `Set` also visits the entries that are added meanwhile, so this finds all generations.
    for (const { pid } of found) for (const each of all) if (each.parent === pid) found.add(each);
    this.#descendants = new Map([...found].map(({ pid, began }) => [pid, began]));
  }
}

/** Lists the processes from `/proc`, because many Linux containers have no `ps`. */
function listedInProc(): Running[] {
  return orNone(() => readdirSync("/proc"))
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) =>
      orNone(() => {
        const stat = readFileSync(`/proc/${pid}/stat`, "latin1");
        // Split after the last `)`, because the program's name, which stands in parentheses, may contain any character.
        const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
        return fields[0] === "Z" ? [] : [{ pid: Number(pid), parent: Number(fields[1]), began: fields[19] ?? "" }];
      }),
    );
}

/** Lists the processes with `ps`. The list is empty on a system without it. */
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
