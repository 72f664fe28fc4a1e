/** Warns if the node has marked a list as `partial`: too few members responded, so it may lack entries (I522). */
import type { Cli } from "../cli.js";

export function warnIfPartial(cli: Cli, list: object): void {
  if ("partial" in list) cli.say("too few members responded, so this list may be incomplete");
}
