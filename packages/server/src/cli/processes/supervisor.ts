/**
 * `start --processes`: runs several members as child processes, restarts those that crash, and stops them all together
 * (decision 40).
 */
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Log } from "@kvorum/core";
import { hasLeft } from "../../storage/data-folder/left.js";
import { keepOwner } from "../../storage/data-folder/owner.js";
import { PRIVATE_FILE } from "../../storage/data-folder/private.js";
import { ChildNode, isForGood, nodeFailed } from "./child-node.js";
import type { Cli } from "../cli.js";
import { exitCodes, type ExitCode } from "../../terminal/exit.js";
import { printable } from "../../terminal/output.js";
import type { ProcessPlan } from "./process-plans.js";
import type { StopRequest } from "../../terminal/stop-request.js";

export interface SupervisorOptions {
  readonly plans: readonly ProcessPlan[];
  /**
   * The file that marks the cluster as bootstrapped. The supervisor creates it when all members have been ready. At
   * later starts the first member then gets seeds too, so that it does not bootstrap a second cluster if it has lost
   * its data directory.
   */
  readonly foundedFile: string;
  /** The log for the supervisor's own events, in the same format as the members' logs. */
  readonly log: Log;
  /**
   * Whether the members log JSON, which includes their names. Otherwise the supervisor puts the member's name before
   * each line.
   */
  readonly isJson: boolean;
  readonly stop: StopRequest;
}

/**
 * The pause before a crashed member is restarted. It doubles with each crash, up to `PAUSE_MAX_MS`, and is reset once
 * the member has run for `STEADY_MS`.
 */
const PAUSE_MS = 1_000;
const PAUSE_MAX_MS = 30_000;
const STEADY_MS = 60_000;

export class Supervisor {
  readonly #cli: Cli;
  readonly #options: SupervisorOptions;
  readonly #running = new Map<string, ChildNode>();
  /**
   * By name, each member that has been ready at least once, with the addresses that it reported then and its process
   * id. When all are there, the supervisor prints them in its own `ready` line.
   */
  readonly #ready = new Map<string, string>();
  #isStopping = false;

  constructor(cli: Cli, options: SupervisorOptions) {
    this.#cli = cli;
    this.#options = options;
    void options.stop.requested.then(() => (this.#isStopping = true));
  }

  /**
   * Runs the members until the command is told to stop, or until all of them have left their cluster. Returns the exit
   * code for success if all that were still running then stopped cleanly.
   * @throws CliError if a member did not start, or ended for a reason that a restart cannot fix; the others are stopped
   * first
   */
  async run(): Promise<ExitCode> {
    const { plans, stop } = this.#options;
    let areClean = true;
    try {
      await Promise.race([Promise.all(plans.map((plan) => this.#keep(plan))), stop.requested]);
    } finally {
      this.#isStopping = true;
      const nodes = [...this.#running.values()];
      for (const node of nodes) node.stop();
      // This wait for the members to stop has no deadline. Only the program that told us to stop, such as systemd,
      // knows how long a clean stop may take.
      const ends = await Promise.all(nodes.map(({ ended }) => ended));
      areClean = ends.every(({ code }) => code === exitCodes.done);
    }
    return areClean ? exitCodes.done : exitCodes.failed;
  }

  /**
   * Runs one member, and starts it again when it ends, unless the supervisor is stopping or the member has left its
   * cluster.
   * @throws CliError if the member ends before it was ever ready, or for a reason that a restart cannot fix
   */
  async #keep(plan: ProcessPlan): Promise<void> {
    const { name, data } = plan;
    const { log, stop } = this.#options;
    let pauseMs = PAUSE_MS;
    while (!this.#isStopping) {
      const startedMs = performance.now();
      const end = await this.#start(plan).ended;
      if (this.#isStopping) return;
      this.#running.delete(name);
      if (hasLeft(data))
        return log("info", "member has left the cluster; its data directory can be deleted", { member: name, data });
      if (!this.#ready.has(name)) throw nodeFailed(name, " before it was ready", end);
      if (isForGood(end)) throw nodeFailed(name, "", end);
      if (performance.now() - startedMs >= STEADY_MS) pauseMs = PAUSE_MS;
      log("warn", "member ended; it starts again", { member: name, how: end.how, inMs: pauseMs });
      await Promise.race([sleep(pauseMs), stop.requested]);
      pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
    }
  }

  #start(plan: ProcessPlan): ChildNode {
    const [command, ...args] = this.#cli.services.startCommand;
    const program = { command, args: [...args, "--exit-with-parent"], env: plan.env };
    const node = new ChildNode(plan, program, (line) => {
      this.#cli.say(this.#options.isJson ? line : `${plan.name} | ${printable(line)}`);
    });
    this.#running.set(plan.name, node);
    void node.ready.then((line) => this.#isUp(plan.name, `${line.replace(/^ready /, "")} pid ${node.pid}`));
    return node;
  }

  #isUp(name: string, about: string): void {
    const { plans, foundedFile, log } = this.#options;
    if (this.#ready.has(name)) return log("info", "member is ready again", { member: name, about });
    this.#ready.set(name, about);
    if (this.#ready.size < plans.length) return;
    writeFileSync(foundedFile, "", PRIVATE_FILE);
    keepOwner(foundedFile);
    void this.#cli.print(`ready ${plans.map((plan) => this.#ready.get(plan.name)).join(", ")}\n`);
  }
}
