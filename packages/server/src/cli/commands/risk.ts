/** `risk`: lists the data that could be lost right now, with one line for each risk, or says that there is none. */
import type { Command } from "commander";
import { addClientCommand, type Cli, type ClientOptions } from "../cli.js";
import { asTyped } from "../parsing/examples.js";
import { exitCodes } from "../../terminal/exit.js";
import { printable } from "../../terminal/output.js";

interface RiskOptions extends ClientOptions {
  readonly check?: boolean;
  readonly ignoreLinks?: boolean;
}

export function addRiskCommand(program: Command, cli: Cli): void {
  addClientCommand(program, "risk", "report any data that is currently at risk of being lost")
    .option(
      "--check",
      "exit with 1 if anything is at risk, for use in scripts and schedulers; conflicts, slow nodes and subscriptions do not count",
    )
    .option("--ignore-links", "do not let links fail --check; use this for restarts while another site is offline")
    .action((options: RiskOptions) =>
      cli.client(options, async (api) => {
        const risk = await api.risk();
        const passes = risk.ok || (options.ignoreLinks === true && risk.okWithoutLinks === true);
        const exit = options.check === true && !passes ? exitCodes.failed : exitCodes.done;
        const isFine = risk.ok && !(risk.membersSlow ?? risk.membersShortOfMemory ?? risk.subscriptionsStuck);
        const colour = isFine ? cli.colours.green : cli.colours.yellow;
        const verdict =
          risk.ok || risk.verdict === undefined ? [] : [`${risk.verdict.summary}. ${risk.verdict.advice}`.trim()];
        if (options.json === true) await cli.printJson(risk);
        else
          await cli.print(
            [...risk.lines, ...verdict].map((line) => `${colour(asTyped(printable(line), cli.invocation))}\n`).join(""),
          );
        return exit;
      }),
    );
}
