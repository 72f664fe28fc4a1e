/**
 * The values of the JSON Schema keyword `format` that nodes enforce. The checks are lenient, so that they accept the
 * strings that the schema libraries Zod and Pydantic write for each format.
 */
import type { Spend } from "./automaton.js";
import { Pattern } from "./pattern.js";

const TIME = String.raw`([01]\d|2[0-3]):[0-5]\d(:([0-5]\d|60)(\.\d+)?)?([Zz]|[+-]\d\d:?\d\d)?`;
const DATE = String.raw`\d{4}-\d\d-\d\d`;
const BYTE = String.raw`(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)`;
const AMOUNT = String.raw`\d+([.,]\d+)?`;
const uuid = (version: string): string =>
  `^[0-9a-fA-F]{8}-[0-9a-fA-F]{4}-${version}[0-9a-fA-F]{3}-[0-9a-fA-F]{4}-[0-9a-fA-F]{12}$`;

const PATTERNS = {
  date: `^${DATE}$`,
  time: `^${TIME}$`,
  "date-time": `^${DATE}[Tt ]${TIME}$`,
  duration: `^-?P(?!$)(${AMOUNT}[YMWD])*(T(${AMOUNT}[HMS])+)?$`,
  email: String.raw`^([^@\s]+|"([^"\\]|\\.)*")@([^@\s]+\.[^@\s]+|\[IPv6:[0-9a-fA-F:]+\])$`,
  hostname: String.raw`^[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*\.?$`,
  ipv4: `^(${BYTE}\\.){3}${BYTE}$`,
  ipv6: "^[0-9a-fA-F:.]+$",
  uri: String.raw`^[A-Za-z][A-Za-z0-9+.-]{0,63}:`,
  uuid: uuid("[0-9a-fA-F]"),
  ...Object.fromEntries(["1", "3", "4", "5", "6", "7", "8"].map((version) => [`uuid${version}`, uuid(version)])),
  // The formats `password`, `binary` and `path` accept any string, so their pattern is empty.
  password: "",
  binary: "",
  path: "",
};

/**
 * To check that a string has the JSON Schema format `uri`, only this many of its characters are parsed, because
 * converting a host name to ASCII takes quadratic time.
 */
const URL_CHARS_MAX = 8_192;

const hasRealDate = (text: string): boolean => new Date(text.slice(0, 10)).toJSON()?.slice(0, 10) === text.slice(0, 10);

/**
 * Additional checks for the JSON Schema keyword `format`, which a string must pass besides the format's regular
 * expression. They test what a regular expression cannot express, such as whether a date exists.
 */
const FURTHER: Partial<Record<string, (text: string) => boolean>> = {
  date: hasRealDate,
  "date-time": hasRealDate,
  ipv6: (text) => URL.canParse(`http://[${text}]`),
  uri: (text) => URL.canParse(text.slice(0, URL_CHARS_MAX)),
};

export const FORMAT_NAMES = Object.keys(PATTERNS);

const patterns = /* @__PURE__ */ new Map<string, Pattern>();

export function hasFormat(text: string, name: string, spend: Spend): boolean {
  const pattern = patterns.get(name) ?? new Pattern(PATTERNS[name as keyof typeof PATTERNS]);
  patterns.set(name, pattern);
  if (!pattern.test(text, spend)) return false;
  const further = FURTHER[name];
  if (further !== undefined) spend(16 + text.length);
  return further?.(text) ?? true;
}
