/**
 * A list of the keys with conflicts to resolve leaves out others that have siblings, such as those whose siblings merge
 * automatically. This tells the user how many they are.
 */
import type { ConflictViews } from "@kvorum/core";
import type { Cli } from "../cli.js";
import { plural } from "../../terminal/output.js";

export type LeftOut = Pick<ConflictViews, "others" | "unchecked">;

/**
 * Says how many keys a list of conflicts has left out. Those are the keys whose siblings merge automatically
 * (`others`), and the keys for which the members do not know that yet (`unchecked`). `hint` follows the first number,
 * and names the option that shows or hides such keys.
 */
export function tellLeftOut(cli: Cli, { others = 0, unchecked = 0 }: LeftOut, hint: string): void {
  if (others > 0)
    cli.say(`${plural(others, "key")} ${others === 1 ? "merges automatically" : "merge automatically"}; ${hint}`);
  if (unchecked > 0) cli.say(`the members are still checking ${plural(unchecked, "key")} for conflicts`);
}
