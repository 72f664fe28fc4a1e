/** Lists of the keys that wait for a decision, without those that merge by themselves. */
import type { ConflictViews } from "@kvorum/core";
import type { Cli } from "../cli.js";
import { plural } from "../../terminal/output.js";

export type LeftOut = Pick<ConflictViews, "others" | "unchecked">;

/** `hint`: follows the number of keys that merge. */
export function tellLeftOut(cli: Cli, { others = 0, unchecked = 0 }: LeftOut, hint: string): void {
  if (others > 0)
    cli.say(`${plural(others, "key")} ${others === 1 ? "merges automatically" : "merge automatically"}; ${hint}`);
  if (unchecked > 0) cli.say(`the members are still checking ${plural(unchecked, "key")} for conflicts`);
}
