/** Compares how one command of a manual ends on two builds. The later one may add fields, headers, lines and words. */
import type { Outcome } from "./replay.js";

/**
 * What differs between two runs of one build, with what stands for it. Random texts are known by their exact format
 * here, or by their field below. A guess from their mix of letters and digits would fail in some runs.
 */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/\b([\da-f]{8}-){3}[\da-f]{12}\b/g, "VERSION"],
  [/\bkvorum_[\da-f]+\b/g, "TOKEN"],
  [/\d{4}-\d\d-\d\d[T ]\d\d[:-]?\d\d[:-]?\d\d(\.\d+)?Z?/g, "TIME"],
  [/\b\d{13}(\.\d+)?\b/g, "TIME"],
  [/\b\d+(\.\d+)? ?(ms|s|seconds?|minutes?)\b/g, "DURATION"],
  [/\b\d+(\.\d+)? ?(B|bytes|[kKMG]i?B)\b/g, "SIZE"],
  [/\/tmp\/\S+/g, "PATH"],
];

/** Fields whose values vary, and which only keep their type. */
const VARYING_FIELDS = new Set(["context", "version", "cursor", "seen", "id", "dot", "clock", "detail", "title"]);
/** Headers that only must be there. */
const VARYING_HEADERS = new Set(["date", "etag", "content-length", "kvorum-context", "x-request-id"]);

/** Commands whose figures depend on the moment, or on the random names of members. Only what the page promises of them is compared. */
const REPORT =
  /\bkvorum (status|members|risk|plan|leave|backups|(link|token) list|restore .*--rehearse|bucket .*--index)\b/;

const masked = (text: string): string => VARYING.reduce((rest, [from, to]) => rest.replaceAll(from, to), text);

/** One line for each difference. */
export function differences(before: Outcome, now: Outcome): string[] {
  const found: string[] = [];
  if (now.exitCode !== before.exitCode) found.push(`exit code ${before.exitCode} became ${now.exitCode}`);
  const says = ({ stdout, stderr }: Outcome, text: string): boolean => (stdout + stderr).includes(text);
  for (const [, promised = ""] of before.command.matchAll(/# → (.*?)(?: \(exit code \d+\))?$/gm))
    if (says(before, promised) && !says(now, promised)) found.push(`"${promised}" is not in:\n${now.stdout}`);
  if (REPORT.test(before.command)) return found;
  const heads = before.heads.map(fieldsOfHead);
  const headsNow = now.heads.map(fieldsOfHead);
  found.push(...jsonDifferences(heads, headsNow, "responses"));
  return [...found, ...outputDifferences(before, now)];
}

function fieldsOfHead(head: string): Record<string, string> {
  const [first = "", ...lines] = head.split("\n");
  const headers = lines.map((line) => {
    const [, name = "", value = ""] = /^(.*?): (.*)$/.exec(line) ?? [];
    return [name.toLowerCase(), VARYING_HEADERS.has(name.toLowerCase()) ? "" : value];
  });
  return { status: String(first.split(" ")[1]), ...(Object.fromEntries(headers) as object) };
}

/** Lines of JSON are compared as values. Only the texts of `kvorum` are for people, and may say more than before. */
function outputDifferences(before: Outcome, now: Outcome): string[] {
  const lines = before.stdout.split("\n");
  const linesNow = now.stdout.split("\n");
  const isForPeople = /\bkvorum /.test(before.command) && parsed(lines[0]) === undefined;
  if (isForPeople) {
    const words = wordsOf(now.stdout);
    let at = 0;
    const lost = lines.find((line) => wordsOf(line).some((word) => (at = words.indexOf(word, at) + 1) === 0));
    return lost === undefined ? [] : [`the line "${lost}" is not in:\n${now.stdout}`];
  }
  return jsonDifferences(lines.map(valueOf), linesNow.map(valueOf), "lines");
}

const wordsOf = (text: string): string[] => masked(text).match(/[\w/.{}":-]*\w/g) ?? [];

/** curl's `-w` may have put a status or a header behind the JSON. */
function valueOf(line: string): unknown {
  const [, json, behind] = /^(\{.*\})(.*)$/.exec(line) ?? [];
  return parsed(json) === undefined ? line : { json: parsed(json), behind };
}

function parsed(line = ""): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}

function jsonDifferences(before: unknown, now: unknown, path: string): string[] {
  const changed = [`${path}: ${JSON.stringify(before)} became ${JSON.stringify(now)}`];
  if (typeof before !== "object" || before === null || typeof now !== "object" || now === null)
    return masked(JSON.stringify(before)) === masked(JSON.stringify(now) ?? "") ? [] : changed;
  if (Array.isArray(before) ? !Array.isArray(now) || now.length !== before.length : Array.isArray(now)) return changed;
  return Object.entries(before).flatMap(([name, value]) => {
    const valueNow: unknown = Reflect.get(now, name);
    const mayVary = VARYING_FIELDS.has(name) && typeof valueNow === typeof value;
    return mayVary ? [] : jsonDifferences(value, valueNow, `${path}/${name}`);
  });
}
