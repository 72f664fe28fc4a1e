/**
 * `health`: reports by its exit code whether a node is ready for requests, for containers, init systems and scripts.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { addClientCommand, duration, ofOneNode, type Cli, type ClientOptions } from "../cli.js";

interface HealthOptions extends ClientOptions {
  /** How long to wait for the node to become ready, in milliseconds. */
  readonly wait?: number;
}

const LOOK_MS = 200;

export function addHealthCommand(program: Command, cli: Cli): void {
  addClientCommand(program, "health", "check whether a node is ready for requests; exits with 1 if it is not")
    .option("--wait <duration>", "wait up to this long for the node to become ready, such as 30s", duration)
    .action((options: HealthOptions) =>
      cli.client(ofOneNode(cli, options), async (api) => {
        const endMs = performance.now() + (options.wait ?? 0);
        for (;;) {
          try {
            const health = await api.json("/health/ready");
            return await (options.json === true ? cli.printJson(health) : cli.print("ready\n"));
          } catch (error) {
            if (performance.now() + LOOK_MS > endMs) throw error;
            await sleep(LOOK_MS);
          }
        }
      }),
    );
}
