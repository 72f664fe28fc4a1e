/** Warns that a list may lack entries, because fewer than a majority of the members responded (I522). */
import type { Cli } from "../cli.js";

export function warnIfPartial(cli: Cli, list: object): void {
  if ("partial" in list) cli.say("too few members responded, so this list may be incomplete");
}
