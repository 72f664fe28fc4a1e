/** Reads a configuration file: TOML or JSON, in the encoding and with the line ends that an editor gave it. */
import { readFileSync } from "node:fs";
import { jsonProblem, withPlainLineEnds } from "@kvorum/core/checks";
import { parse as parseToml, TomlError } from "smol-toml";
import { ConfigError } from "./config-error.js";
import { savedText } from "./typed-text.js";

/**
 * This pattern and the two below find what the parsers of config files would refuse, so that it can be replaced with
 * spaces. For TOML that is no-break spaces, which come with text copied from a web page. For JSON it is also comments
 * and trailing commas. Each pattern's first group matches string literals, which must stay as they are.
 */
const TOML_SPACE = /("(?:[^"\\\n]|\\.)*"|'[^'\n]*')|\u00a0/g;
const JSON_SPACE = /("(?:[^"\\\n]|\\.)*")|\u00a0|\/\/.*|\/\*[^]*?\*\//g;
const LAST_COMMA = /("(?:[^"\\\n]|\\.)*")|,(?=\s*[\]}])/g;

/**
 * Returns the file's settings by name, not yet validated.
 * @throws ConfigError if the file is unreadable or malformed
 */
export function readConfigFile(path: string): object {
  let text: string;
  try {
    text = withPlainLineEnds(savedText(readFileSync(path)));
  } catch (error) {
    throw new ConfigError(`the config file ${path} cannot be read: ${firstLine(error)}`);
  }
  try {
    const found =
      /\.json$/i.test(path) || /^\s*[{/]/.test(text)
        ? parseJson(text)
        : parseToml(text.replace(TOML_SPACE, keptOrSpace));
    if (typeof found === "object" && found !== null && !Array.isArray(found)) return found;
    throw new Error("it does not contain named settings");
  } catch (error) {
    const at = error instanceof TomlError ? `line ${error.line}, column ${error.column}: ` : "";
    const hint = /\.ya?ml$/i.test(path) ? "; Kvorum reads TOML and JSON, not YAML" : "";
    throw new ConfigError(`the config file ${path} is malformed: ${at}${firstLine(error)}${hint}`);
  }
}

function parseJson(text: string): unknown {
  if (text.trim() === "") throw new Error("it is empty");
  const json = text.replace(JSON_SPACE, keptOrSpace).replace(LAST_COMMA, keptOrSpace);
  const problem = jsonProblem(json);
  if (problem !== undefined) throw new Error(problem);
  return JSON.parse(json);
}

/**
 * Keeps a string literal, and replaces any other match by as many spaces, so that a parse error still names the right
 * line and column.
 */
function keptOrSpace(found: string, string: string | undefined): string {
  return string ?? found.replace(/./g, " ");
}

function firstLine(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).split("\n", 1)[0] ?? "";
}
