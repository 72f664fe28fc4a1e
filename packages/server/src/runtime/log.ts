/** Writes the log of a node, one line for each event: as text for people, or as JSON for programs that collect logs. */
import { logLevels, type Log, type LogLevel } from "@kvorum/core";
import type { LogFormat } from "../config/node-config.js";

export interface LogOptions {
  readonly format: LogFormat;
  /** Events below this level are left out. */
  readonly level: LogLevel;
  /**
   * The node's name, which each line has in the JSON format, because the logs of several nodes are often collected in
   * one place.
   */
  readonly node: string;
  readonly write: (line: string) => void;
}

const LEVEL_WIDTH = Math.max(...logLevels.map((level) => level.length));

export function createLog({ format, level: least, node, write }: LogOptions): Log {
  const leastRank = logLevels.indexOf(least);
  return (level, event, about) => {
    if (logLevels.indexOf(level) < leastRank) return;
    const time = new Date().toISOString();
    if (format === "json") return write(json({ time, level, node, event, ...about }));
    const fields = about === undefined || Object.keys(about).length === 0 ? "" : ` ${json(about)}`;
    write(`${time} ${level.padEnd(LEVEL_WIDTH)} ${event}${fields}`);
  };
}

/**
 * `JSON.stringify` with two additions: a bigint, which it would refuse, becomes a string, and an error, which it would
 * print as `{}`, becomes its stack.
 */
function json(value: unknown): string {
  return JSON.stringify(value, (_name, each: unknown) => {
    if (typeof each === "bigint") return each.toString();
    return each instanceof Error ? (each.stack ?? each.message) : each;
  });
}
