/**
 * Formats output: colours for terminals, and text without control characters, which could
 * manipulate a terminal.
 */
import { styleText } from "node:util";
import { UNPRINTABLE } from "@kvorum/core/checks";
import { wantsColour, type Io, type OutputStream } from "./io.js";

const STYLES = ["bold", "dim", "underline", "green", "red", "yellow", "blue", "magenta", "cyan"] as const;

/** Functions that style a text. Unless `isOn`, they return it unchanged. */
export type Colours = Record<(typeof STYLES)[number], (text: string) => string> & { readonly isOn: boolean };

export function coloursFor(stream: OutputStream, env: Io["env"]): Colours {
  const isOn = wantsColour(stream, env);
  const styles = STYLES.map((style) => [
    style,
    (text: string) => (isOn ? styleText(style, text, { validateStream: false }) : text),
  ]);
  return { ...Object.fromEntries(styles), isOn } as Colours;
}

/**
 * The text with its control characters replaced by escapes, such as `\u001b` for ESC and `\n` for a line feed, so that
 * printing it cannot manipulate the user's terminal.
 */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, (character) => {
    if (character === "\n") return "\\n";
    if (character === "\t") return "\\t";
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

/**
 * Like {@link printable}, this replaces control characters, which could manipulate a terminal, by escapes such as
 * `\u001b`. It is for a text of several lines, whose line breaks and tabs stay.
 */
export function printableLines(text: string): string {
  return text.replace(/[^\r\n\t]+|\r(?!\n)/g, printable);
}

/**
 * Formats a key so that it stays on one line of the output. It is printed as a JSON string if it contains control
 * characters or begins with a quotation mark. So a line that begins with `"` is always JSON, and all others are the key
 * itself.
 */
export function keyLine(key: string): string {
  return key.startsWith('"') || key.search(UNPRINTABLE) !== -1 ? printableJson(key) : key;
}

function printableJson(text: string): string {
  return JSON.stringify(text).replace(UNPRINTABLE, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Formats a size with a binary unit, such as `1.4 MiB`. */
export function formatBytes(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"] as const;
  const power = Math.min(units.length - 1, bytes < 1 ? 0 : Math.floor(Math.log2(bytes) / 10));
  const scaled = bytes / 1024 ** power;
  return `${power === 0 ? Math.round(scaled) : scaled.toFixed(1)} ${units[power]}`;
}

/** Formats a time in UTC, such as `2026-11-23 09:30:00.123Z`: readable, sortable, and the same on every machine. */
export function formatTime(ms: number): string {
  const time = new Date(ms);
  return Number.isNaN(time.getTime()) ? String(ms) : time.toISOString().replace("T", " ");
}

/** Formats a count with its noun, such as `1 key` or `2 keys`. */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString("en-US")} ${count === 1 ? one : many}`;
}

/**
 * The characters that take two columns in a terminal: Chinese, Japanese and Korean letters, their punctuation, and
 * emoji.
 */
const WIDE =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/gu;

/** The number of columns that a line takes in a terminal. */
export function columnsOf(line: string): number {
  return line
    .replace(/[\p{Mn}\p{Cf}]/gu, "")
    .replace(WIDE, "  ")
    .replace(/[\u{10000}-\u{10ffff}]/gu, " ").length;
}
