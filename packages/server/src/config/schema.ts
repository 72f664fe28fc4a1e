/**
 * Defines the allowed values of each setting as a zod schema, and converts the settings to the typed configuration of a
 * node. The settings' names are in settings.ts.
 */
import { existsSync } from "node:fs";
import { limits, memberProblem, MEMORY_BYTES_MIN, parseDuration, tokenIdOf, WEIGHT_MAX } from "@kvorum/core/checks";
import { z } from "zod";
import { normalizedOrigin, ORIGIN_FORMS } from "./allowed-origins.js";
import { formatAddress, parseAddress, type Address } from "./address.js";
import { formatDuration } from "./duration.js";
import { engines } from "./engine.js";
import { formatSize, parseSize } from "./size.js";
import type { NodeConfig } from "./node-config.js";
import type { SettingName } from "./settings.js";
import { needsShell, typedPath } from "./typed-text.js";

const HOUR_MS = 3_600_000;
const PROCESSES_MAX = 99;

/** A schema that converts its input with `parse`. If that returns undefined, `allowed` is the error message. */
function parsed<In extends string | number | boolean, T>(
  input: z.ZodType<In, In>,
  allowed: string,
  parse: (value: In) => T | undefined,
): z.ZodType<T, In> {
  return input.transform((given, ctx) => {
    const value = parse(given);
    if (value !== undefined) return value;
    ctx.issues.push({ code: "custom", message: allowed, input: given });
    return z.NEVER;
  });
}

/**
 * A schema for a setting that is parsed from text. It also accepts a whole number, as in `zone = 1` in a config file.
 * Surrounding white space is ignored, such as the carriage return that an environment file from Windows leaves.
 */
function text<T>(allowed: string, parse: (text: string) => T | undefined): z.ZodType<T, string | number> {
  return parsed(z.union([z.string(), z.int(allowed)], allowed), allowed, (given) => parse(String(given).trim()));
}

/** A schema that accepts one of `words`, in upper or lower case. */
function word<const T extends string>(words: readonly T[], allowed: string): z.ZodType<T, string | number> {
  return text(allowed, (written) => words.find((each) => each === written.toLowerCase()));
}

const path = z
  .string("a path")
  .transform((written) => typedPath(written))
  .refine((found) => found !== "", "a path")
  .refine((found) => !needsShell(found), "a path without variables; ~/ is the home directory")
  .refine((found) => !found.includes("\ufffd") || existsSync(found), "a path in UTF-8");

const member = text("1-64 of A-Z a-z 0-9 . _ -", (name) => (memberProblem(name) === undefined ? name : undefined));

function address(lowestPort: 0 | 1): z.ZodType<Address, string | number> {
  return text(`HOST:PORT such as 127.0.0.1:7401 or [::1]:7401, with a port from ${lowestPort} to 65535`, (written) => {
    const found = parseAddress(written);
    return found !== undefined && found.port >= lowestPort ? found : undefined;
  });
}

function duration(fromMs: number, toMs: number): z.ZodType<number, string | number> {
  const range = `from ${formatDuration(fromMs)} to ${formatDuration(toMs)}`;
  return text(`a duration such as 200ms, 10s or 3h, ${range}`, (written) => {
    const ms = parseDuration(written);
    return ms !== undefined && ms >= fromMs && ms <= toMs ? ms : undefined;
  });
}

/** A schema for a whole number between `from` and `to`, inclusive, which may be given as a number or as text. */
function whole(from: number, to: number): z.ZodType<number, string | number> {
  const allowed = `a whole number from ${from} to ${to}`;
  return text(allowed, (written) => {
    const value = /^\d{1,15}$/.test(written) ? Number(written) : Number.NaN;
    return value >= from && value <= to ? value : undefined;
  });
}

/** A schema for a size in bytes between `from` and `to`, given as a number or as a text such as `4MiB`. */
function size(
  from: number,
  to: number,
  what = "bytes, such as 4096, 512KiB or 4MiB",
): z.ZodType<number, string | number> {
  const allowed = `${what}, from ${formatSize(from)} to ${formatSize(to)}`;
  return text(allowed, (written) => {
    const bytes = parseSize(written);
    return bytes !== undefined && bytes >= from && bytes <= to ? bytes : undefined;
  });
}

const partitions = whole(64, 65_536).refine((value) => (value & (value - 1)) === 0, "a power of two from 64 to 65536");

const onOff = "true or false";
const flag = parsed(z.union([z.boolean(), z.string(), z.number()], onOff), onOff, (given) => {
  const written = String(given).trim();
  if (/^(true|yes|on|1)$/i.test(written)) return true;
  return /^(false|no|off|0)$/i.test(written) ? false : undefined;
});

/**
 * A schema for a list, given as an array of strings or as one text whose items are separated by commas or white space.
 * `what` describes an item in the error message, such as "HOST:PORT".
 */
function list<T>(what: string, item: z.ZodType<T, string | number>): z.ZodType<T[], string | string[]> {
  return z
    .union([z.array(z.string()), z.string()], `a comma-separated list of ${what}`)
    .transform((value) => (typeof value === "string" ? value.split(/[,\s]/) : value))
    .transform((texts): (string | number)[] => texts.map((each) => each.trim()).filter((each) => each !== ""))
    .pipe(z.array(item));
}

/** The schema of `--seeds`: a list of addresses, from which duplicates are removed. */
const seeds = list("HOST:PORT", address(1)).transform((found) => [
  ...new Map(found.map((seed) => [formatAddress(seed), seed])).values(),
]);

const hostName = text("a host name without a port, such as db.example", (name) =>
  /^[A-Za-z0-9._-]{1,253}$/.test(name) ? name : undefined,
);

const token = text("a Kvorum token, which begins with kvorum_", (written) =>
  tokenIdOf(written) === undefined ? undefined : written,
);

export const schema = z.strictObject({
  name: member,
  data: path,
  http: address(0),
  listen: address(0),
  dynamodb: address(0).optional(),
  "dynamodb-provided": list(
    "encryption and recovery",
    word(["encryption", "recovery"], "encryption or recovery"),
  ).optional(),
  "dynamodb-account": text(
    "twelve digits, quoted in a config file",
    (digits) => /^\d{12}$/.exec(digits)?.[0],
  ).optional(),
  seeds: seeds.optional(),
  "http-hosts": list("names", hostName).optional(),
  "cors-origin": list("origins", text(ORIGIN_FORMS, normalizedOrigin)).optional(),
  zone: member,
  "change-zone": flag.optional(),
  weight: whole(1, WEIGHT_MAX).optional(),
  "change-weight": flag.optional(),
  processes: text(`auto, or a whole number from 1 to ${PROCESSES_MAX}`, (written) =>
    written.toLowerCase() === "auto" ? "auto" : whole(1, PROCESSES_MAX).safeParse(written).data,
  ).optional(),
  partitions: partitions.optional(),
  replicas: whole(1, 16).optional(),
  advertise: address(1).optional(),
  "http-advertise": address(1).optional(),
  auth: flag.optional(),
  tls: path.optional(),
  "tls-optional": flag.optional(),
  insecure: flag.optional(),
  "join-token": list("tokens", token).optional(),
  "new-admin-token": flag.optional(),
  engine: word(engines, "log or lmdb"),
  "gossip-interval": duration(10, HOUR_MS),
  "anti-entropy-interval": duration(10, 168 * HOUR_MS),
  "handoff-interval": duration(10, 24 * HOUR_MS),
  "hint-ttl": duration(10, 8760 * HOUR_MS),
  "reap-interval": duration(10, 24 * HOUR_MS),
  "message-life": duration(10, HOUR_MS),
  "lww-history": duration(0, 8760 * HOUR_MS),
  "request-timeout": duration(10, limits.requestTimeoutMaxMs),
  "slow-request": duration(1, HOUR_MS),
  drain: duration(0, HOUR_MS),
  "log-format": word(["text", "json"], "text or json"),
  "log-level": word(["debug", "info", "warn", "error"], "debug, info, warn or error"),
  memory: size(MEMORY_BYTES_MIN, 2 ** 40, "a size with its unit, such as 512mb or 1.5gb").optional(),
  "order-cache-bytes": size(1024 * 1024, 2 ** 40).optional(),
  "value-bytes-max": size(1, limits.valueBytesCeiling),
  "siblings-max": whole(1, 10_000),
  "siblings-bytes-max": size(0, limits.valueBytesCeiling),
  "no-hints": flag.optional(),
  "no-read-repair": flag.optional(),
  "no-anti-entropy": flag.optional(),
} satisfies Record<SettingName, z.ZodType>);

export type Settings = z.output<typeof schema>;

/**
 * Converts the settings to the names that the code uses. For example, `no-hints` becomes `hints: false`, and the name
 * of a duration ends with its unit, as in `drainMs`.
 */
export function toNodeConfig(from: Settings): NodeConfig {
  return {
    name: from.name,
    data: from.data,
    zone: from.zone,
    ...(from["change-zone"] === true && { changesZone: true }),
    ...(from.weight !== undefined && { weight: from.weight }),
    ...(from["change-weight"] === true && { changesWeight: true }),
    http: from.http,
    listen: from.listen,
    ...(from.dynamodb && { dynamodb: from.dynamodb }),
    ...(from["dynamodb-provided"] && { dynamodbProvided: from["dynamodb-provided"] }),
    ...(from["dynamodb-account"] && { dynamodbAccount: from["dynamodb-account"] }),
    advertise: from.advertise,
    httpAdvertise: from["http-advertise"],
    seeds: from.seeds ?? [],
    httpHosts: from["http-hosts"] ?? [],
    corsOrigins: from["cors-origin"] ?? [],
    partitions: from.partitions,
    replicas: from.replicas,
    auth: from.auth === true,
    tls: from.tls,
    tlsOptional: from["tls-optional"] === true,
    insecure: from.insecure === true,
    joinToken: from["join-token"]?.[0],
    newAdminToken: from["new-admin-token"] === true,
    engine: from.engine,
    gossipIntervalMs: from["gossip-interval"],
    antiEntropyIntervalMs: from["anti-entropy-interval"],
    handoffIntervalMs: from["handoff-interval"],
    hintTtlMs: from["hint-ttl"],
    reapIntervalMs: from["reap-interval"],
    messageLifeMs: from["message-life"],
    memoryBytes: from.memory,
    orderBytes: from["order-cache-bytes"],
    lwwHistoryMs: from["lww-history"],
    requestTimeoutMs: from["request-timeout"],
    slowRequestMs: from["slow-request"],
    drainMs: from.drain,
    logFormat: from["log-format"],
    logLevel: from["log-level"],
    valueBytesMax: from["value-bytes-max"],
    siblingsMax: from["siblings-max"],
    siblingsBytesMax: from["siblings-bytes-max"],
    hints: from["no-hints"] !== true,
    readRepair: from["no-read-repair"] !== true,
    antiEntropy: from["no-anti-entropy"] !== true,
  };
}
