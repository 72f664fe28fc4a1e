/** Reads a configuration file: TOML or JSON, in the encoding and with the line ends that an editor gave it. */
import { readFileSync } from "node:fs";
import { withPlainLineEnds } from "@kvorum/core/checks";
import { parse as parseToml, TomlError } from "smol-toml";
import { ConfigError } from "./config-error.js";
import { savedText } from "./typed-text.js";

/** @throws ConfigError */
export function readConfigFile(path: string): object {
  let text: string;
  try {
    text = withPlainLineEnds(savedText(readFileSync(path)));
  } catch (error) {
    throw new ConfigError(`the config file ${path} cannot be read: ${firstLine(error)}`);
  }
  try {
    const found = /\.json$/i.test(path) || /^\s*\{/.test(text) ? parseJson(text) : parseToml(text);
    if (typeof found === "object" && found !== null && !Array.isArray(found)) return found;
    throw new Error("it holds no settings by name");
  } catch (error) {
    const at = error instanceof TomlError ? `line ${error.line}, column ${error.column}: ` : "";
    const hint = /\.ya?ml$/i.test(path) ? "; Kvorum reads TOML and JSON, not YAML" : "";
    throw new ConfigError(`the config file ${path} is malformed: ${at}${firstLine(error)}${hint}`);
  }
}

function parseJson(text: string): unknown {
  if (text.trim() === "") throw new Error("it is empty");
  return JSON.parse(text);
}

function firstLine(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).split("\n", 1)[0] ?? "";
}
