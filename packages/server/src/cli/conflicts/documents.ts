/**
 * Documents at the command line: when a listing shows merged documents instead of siblings, and how their conflicts are
 * described.
 */
import {
  isJsonList,
  isJsonObject,
  memberOf,
  nameOfStep,
  namesOfPointer,
  printJson,
  titleOf,
  type Json,
} from "@kvorum/core/checks";
import type { KvorumApi } from "../../rest-client/api.js";
import type { Cli, ClientOptions } from "../cli.js";
import { CliError } from "../../terminal/exit.js";
import { ConnectionError } from "../../rest-client/connection-error.js";
import type { ListedItem, Envelope, OpenConflict } from "../../rest-client/envelope.js";
import type { ReadOptions } from "../../rest-client/request-options.js";
import type { Name } from "../../rest-client/table-names.js";
import { formatTime, plural, printable } from "../../terminal/output.js";
import { keyCommand } from "./resolve-command.js";

export interface DocumentOptions extends ClientOptions {
  readonly document?: boolean;
}

type Merged = Pick<Envelope, "merged" | "paths">;

export const LIST_HELP = "merge siblings into one document and list its conflicts (default: on in a terminal)";

const QUESTIONS_MAX = 10;
const PATHS_IN_LINE_MAX = 3;
const CANDIDATE_CHARS_MAX = 40;

/**
 * The value of the query parameter `siblings` for a listing or a watch. The value `document` makes the node merge each
 * key's siblings into one document. It is sent with the option `--document`, and otherwise only if the output goes to a
 * terminal and is not `--json`, because scripts rely on the unmerged form.
 */
export function siblingsParameter(cli: Cli, { document, json }: DocumentOptions): "document" | undefined {
  return document === true || (json !== true && cli.io.stdout.isTTY === true) ? "document" : undefined;
}

/**
 * Prints a listing as JSON. If it has merged documents (`document`), it uses Kvorum's own JSON printer, so that their
 * numbers keep all their digits, even those that a JavaScript number would round.
 */
export function printItems(cli: Cli, { document }: DocumentOptions, items: object): Promise<void> {
  return document === true ? cli.print(`${printJson(items as Json)}\n`) : cli.printJson(items);
}

/**
 * A listed key's merged document, as JSON on one line. Undefined if the node has sent none, or could not merge the
 * siblings. Also undefined if the key has a single value that is not an object or list, so that the caller shows that
 * value as it is stored: as JSON, plain text would get quotation marks.
 */
export function documentText({ siblings, merged, unmerged }: Omit<ListedItem, "key">): string | undefined {
  if (merged === undefined || unmerged !== undefined) return undefined;
  return siblings.length > 1 || isJsonObject(merged) || isJsonList(merged) ? printJson(merged) : undefined;
}

/** Summarizes a document's conflicts, such as `2 conflicts: /title, /due`. */
export function questionsInLine({ merged, paths: questions = [] }: Merged): string {
  const names = questions.slice(0, PATHS_IN_LINE_MAX).map((question) => pathName(question, merged));
  return `${plural(questions.length, "conflict")}: ${names.join(", ")}${questions.length > names.length ? ", …" : ""}`;
}

/**
 * Names the path of a conflict for the user. The id of a list element often means nothing to a person. So an element is
 * named by a readable field such as its title, if that is unique within its list in the merged document (`merged`).
 */
export function pathName({ path }: OpenConflict, merged?: Json): string {
  if (path === "") return "the whole value";
  const parts = path.split("/");
  let value = merged;
  for (const [at, name] of (namesOfPointer(path) ?? []).entries()) {
    if (!isJsonList(value)) {
      value = isJsonObject(value) ? memberOf(value, name) : undefined;
      continue;
    }
    const [by = ""] = name.split("=");
    const elements = value.filter(isJsonObject);
    value = elements.find((each) => nameOfStep({ by, id: memberOf(each, by) ?? null }) === name);
    const title = titleOf(value);
    if (title !== undefined && elements.filter((each) => titleOf(each) === title).length === 1)
      parts[at + 1] = JSON.stringify(shortened(title, CANDIDATE_CHARS_MAX));
  }
  return printable(parts.join("/"));
}

export function shortened(text: string, charsMax: number): string {
  return text.length > charsMax ? `${text.slice(0, charsMax - 1).replace(/[\ud800-\udbff]$/, "")}…` : text;
}

/**
 * Reads a key as a merged document, so that the command can describe the merge and its conflicts on stderr. That is
 * only an addition to the command's output, so a failed request returns undefined and does not fail the command.
 */
export async function peekDocument(api: KvorumApi, name: Name, read: ReadOptions): Promise<Envelope | undefined> {
  try {
    return (await api.envelope(name.bucket, name, { ...read, document: true })).envelope;
  } catch (error) {
    if (error instanceof CliError || error instanceof ConnectionError) return undefined;
    throw error;
  }
}

/**
 * Lists a document's unresolved conflicts on stderr, with the command that resolves them. `count` is their number
 * according to an earlier response. Unless it is 0, the key is read again to get their details.
 */
export async function tellQuestions(
  cli: Cli,
  api: KvorumApi,
  name: Name,
  count: number,
  options: ClientOptions & ReadOptions,
): Promise<void> {
  if (count === 0) return;
  const document = await peekDocument(api, name, { ...options, timeoutMs: options.timeout });
  const questions = document?.paths;
  if (questions?.length === 0) return;
  cli.say(cli.colours.yellow(plural(questions?.length ?? count, "unresolved conflict")));
  for (const line of questionLines(document)) cli.say(line);
  cli.say(`to resolve, run: ${keyCommand(cli, "resolve", name, [], options)}`);
}

/**
 * Says who set each conflicting value and when, newest first, which is the order in which `questionLines` names the
 * values.
 */
function writersLine({ candidates }: OpenConflict): string {
  const sets = candidates.flatMap(({ writer, timestamp }) =>
    timestamp === undefined
      ? []
      : `${writer === undefined ? "" : `by ${printable(writer)} `}at ${formatTime(timestamp)}`,
  );
  return sets.length === 0 ? "" : `\n    set ${sets.toReversed().join(", or ")}`;
}

export function questionLines({ merged, paths: questions = [] }: Merged = {}): string[] {
  const lines = questions.slice(0, QUESTIONS_MAX).map((question) => {
    const absent = question.path === "" ? "deleted" : "nothing";
    const valueText = ({ value }: { readonly value?: Json }): string =>
      value === undefined ? absent : shortened(printable(printJson(value)), CANDIDATE_CHARS_MAX);
    const [shown, ...others] = question.candidates
      .map((each) => valueText(each) + (each.site === undefined ? "" : ` from ${printable(each.site)}`))
      .toReversed();
    const before = question.ancestor?.value === undefined ? "" : `; it was ${valueText(question.ancestor)}`;
    return `  ${pathName(question, merged)}: ${[`${shown} (shown)`, ...others].join(" or ")}${before}${writersLine(question)}`;
  });
  return questions.length > lines.length ? [...lines, `  and ${questions.length - lines.length} more`] : lines;
}
