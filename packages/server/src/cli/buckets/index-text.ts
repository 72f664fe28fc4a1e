/** Secondary indexes at the command line: parses `NAME=/path,/path`, and describes the state of an index's build. */
import type { IndexSetting, IndexSettings, IndexView } from "@kvorum/core";
import { indexNameProblem, indexSettingsProblem, jsonProblem } from "@kvorum/core/checks";
import { InvalidArgumentError } from "commander";
import type { Cli } from "../cli.js";
import { shownItem } from "../../import-export/entry.js";
import { plural, printable } from "../../terminal/output.js";

/** An index's name and its new setting; undefined removes the index. */
export type IndexChange = readonly [name: string, index: IndexSetting | undefined];

/**
 * Creates the parser of `--index` or `--local-index`. The option can be repeated, and the parser collects its values.
 */
export function indexChanges(isLocal: boolean): (text: string, earlier?: readonly IndexChange[]) => IndexChange[] {
  return (text, earlier = []) => {
    const [, name, list] = /^\s*(.*?)\s*=\s*(.*?)\s*$/s.exec(text) ?? [];
    if (name === undefined || list === undefined)
      throw new InvalidArgumentError("It is NAME=PATHS, such as byOwner=/owner,/created, or NAME=none.");
    const isJson = list.startsWith("{");
    if (isJson && jsonProblem(list) !== undefined)
      throw new InvalidArgumentError(
        `The definition is not JSON, such as 'byEmail={"paths":["/email"],"unique":true}'.`,
      );
    const given = isJson ? (JSON.parse(list) as IndexSetting) : { paths: list.split(/\s*,\s*/) };
    const index = list === "none" ? undefined : { ...given, ...(isLocal && { local: true }) };
    const problem = indexNameProblem(name) ?? (index && indexSettingsProblem({ [name]: index }));
    if (problem !== undefined) throw new InvalidArgumentError(`${problem.charAt(0).toUpperCase()}${problem.slice(1)}.`);
    return [...earlier, [name, index]];
  };
}

/** The JSON Merge Patch of a bucket's indexes that makes these changes to `before`. */
export function indexesPatch(changes: readonly IndexChange[], before: IndexSettings = {}): object {
  // Removals come first, so that if one command both removes and sets an index of the same name, the setting wins. So
  // `--local-index NAME=none --index NAME=PATHS` replaces a local index by a global one.
  const ordered = changes.toSorted(([, a], [, b]) => Number(a !== undefined) - Number(b !== undefined));
  const cleared = (name: string): object =>
    Object.fromEntries(["local", ...Object.keys(before[name] ?? {})].map((field) => [field, null]));
  return Object.fromEntries(ordered.map(([name, index]) => [name, index ? { ...cleared(name), ...index } : null]));
}

export function buildText({ ready, progress, members, duplicates }: IndexView): string {
  if (ready) return "ready";
  if (duplicates !== undefined)
    return `${duplicates.map(shownItem).join(" and ")} have the same values: change or delete one`;
  const silent = members.filter((member) => member.progress === null).map(({ node }) => node);
  const built = `${Math.floor(progress * 100)} % built`;
  return silent.length === 0 ? built : `${built}, no response from ${silent.join(", ")}`;
}

/**
 * Describes how many sampled documents have the index's paths, such as `of 20 documents, 20 with /owner, 3 with /due`.
 * Undefined if the node has sent no sample, or the sample has no documents.
 */
export function sampleText({ paths, sample }: IndexView): string | undefined {
  if (sample === undefined || sample.documents === 0 || paths.length === 0) return undefined;
  const counts = paths.map((path, at) => `${sample.withPath[at]} with ${path}`);
  return `of ${sample.isWhole ? "" : "the first "}${plural(sample.documents, "document")}, ${counts.join(", ")}`;
}

export function warnOfPaths(cli: Cli, { name, paths, sample }: IndexView): void {
  if (sample === undefined || sample.documents === 0) return;
  const unused = paths.filter((_, at) => sample.withPath[at] === 0);
  const none = sample.isWhole ? "no document" : `none of the first ${plural(sample.documents, "document")}`;
  for (const path of unused) cli.say(`warning: ${none} has a value at ${printable(path)} for the index ${name}`);
  if (unused.length > 0)
    cli.say(
      "a path leads to a string, number or boolean: /address/city is a nested field, /tags/* each element of a list",
    );
}
