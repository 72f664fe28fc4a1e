/** `resolve --pick` and `--value` at a terminal: shows the siblings side by side, and asks before it replaces them. */
import type { Envelope } from "../../rest-client/envelope.js";
import type { Cli } from "../cli.js";
import { widthOf } from "../../terminal/io.js";
import { coloursFor } from "../../terminal/output.js";
import { siblingTables } from "./sibling-view.js";

/** Shows the versions, and asks the person to confirm `question`. */
export async function confirmShown(cli: Cli, { siblings }: Envelope, question: string): Promise<boolean> {
  const { confirm } = await import("@clack/prompts");
  show(cli, siblings);
  const answer = await confirm({ message: question, input: cli.io.stdin, output: cli.io.stderr });
  return answer === true;
}

function show({ io: { stderr: output, env } }: Cli, siblings: Envelope["siblings"]): void {
  output.write(siblingTables(siblings, widthOf(output), coloursFor(output, env)));
  // Some terminals report a width of 0. Replace that by a default, because the library that asks for the confirmation
  // reads the width from the stream, and would print one letter on each line.
  if (output.columns === 0) Object.assign(output, { columns: widthOf(output) });
}
