/** `hot`: the keys that clients read and write most, on each member. */
import { shownNames } from "@kvorum/core/checks";
import type { Command } from "commander";
import { addClientCommand, wholeNumber, type Cli, type ClientOptions } from "../cli.js";
import type { Name } from "../../rest-client/table-names.js";
import { printable } from "../../terminal/output.js";
import { readableName } from "../../rest-client/table-names.js";
import { columns } from "../../terminal/table.js";

interface HotKeysDocument {
  readonly members: readonly {
    readonly node: string;
    readonly keys: readonly (Name & { readonly reads: number; readonly writes: number; readonly share: number })[];
  }[];
  readonly unreached: readonly string[];
}

export function addHotCommand(program: Command, cli: Cli): void {
  addClientCommand(program, "hot", "show each node's most frequently read and written keys in the last minute")
    .option("--limit <count>", "how many keys to show per node", wholeNumber(1, 50), 10)
    .action((options: ClientOptions & { readonly limit: number }) =>
      cli.client(options, async (api) => {
        const hot = await api.json<HotKeysDocument>(`/v1/hot-keys?limit=${options.limit}`);
        if (options.json === true) return await cli.printJson(hot);
        await cli.print(tableOf(cli, hot));
        if (hot.unreached.length > 0) cli.say(`no response from ${hot.unreached.map(printable).join(", ")}`);
      }),
    );
}

function tableOf(cli: Cli, { members }: HotKeysDocument): string {
  const keys = members.flatMap(({ node, keys: own }) => own.map((key) => ({ node, ...key })));
  if (keys.length === 0) return "no key has a notable share of the requests\n";
  const rows = keys
    .toSorted((a, b) => b.reads + b.writes - (a.reads + a.writes))
    .map(({ node, reads, writes, share, ...name }) => [
      printable(node),
      printable(shownNames(readableName(name))),
      rate(reads),
      rate(writes),
      `${(100 * share).toFixed(1)}%`,
    ]);
  return columns(cli.colours, ["member", "key", "reads/s", "writes/s", "of its requests"], rows);
}

function rate(value: number): string {
  return value < 10 ? value.toFixed(1) : String(Math.round(value));
}
