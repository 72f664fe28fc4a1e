/**
 * Collects a node's settings. Flags take precedence over environment variables, these over the configuration file, and
 * the file over defaults. Each value keeps its origin, for error messages and `kvorum config`.
 */
import { closest } from "@kvorum/core/checks";
import { isWildcard, type Address } from "./address.js";
import { ConfigError } from "./config-error.js";
import { readConfigFile } from "./config-file.js";
import { refuseExposure } from "./exposure.js";
import { schema, toNodeConfig, type Settings } from "./schema.js";
import type { NodeConfig } from "./node-config.js";
import { environmentName, settingNames, settingOf, type RawSetting, type SettingName } from "./settings.js";
import { typedPath } from "./typed-text.js";

export interface ConfigSources {
  /**
   * The flags on the command line by the name of their setting, such as `gossip-interval`. `config` is the path of the
   * configuration file.
   */
  readonly flags: ReadonlyMap<string, unknown>;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export interface ResolvedConfig {
  readonly config: NodeConfig;
  /** The settings as the user gave them, or their defaults, before parsing, each with where it came from. */
  readonly raw: ReadonlyMap<SettingName, RawSetting>;
}

/**
 * Collects and validates the settings.
 * @throws ConfigError if a setting is unknown, missing or invalid, or if the settings do not fit together
 */
export function resolveConfig(sources: ConfigSources): ResolvedConfig {
  return checkedConfig(givenSettings(sources));
}

/**
 * Collects the settings as the user wrote them, or else their defaults, without validating their values.
 * @throws ConfigError for an unknown setting, or a configuration file that cannot be read
 */
export function givenSettings({ flags, env }: ConfigSources): Map<SettingName, RawSetting> {
  refuseUnknownVariables(env);
  const file = fileSettings(stringOf(flags.get("config")) ?? given(env[environmentName("config")]));
  const raw = new Map<SettingName, RawSetting>();
  for (const name of settingNames) {
    const found = firstOf(name, flags, env, file);
    if (found !== undefined) raw.set(name, found);
  }
  return raw;
}

/** Validates the result of {@link givenSettings}. @throws ConfigError like {@link resolveConfig} */
export function checkedConfig(raw: ReadonlyMap<SettingName, RawSetting>): ResolvedConfig {
  const config = withReachableAddresses(toNodeConfig(parseSettings(raw)));
  refuseExposure(config);
  // With --processes, which runs several nodes on this machine, --zone may be left out, because the zone is then the
  // value of --name.
  if (config.changesZone === true && raw.get("zone")?.origin === "default" && !raw.has("processes"))
    throw new ConfigError(`${raw.get("change-zone")?.origin} needs --zone, the zone to move this member to`);
  if (config.changesWeight === true && config.weight === undefined)
    throw new ConfigError(`${raw.get("change-weight")?.origin} needs --weight, the new weight of this member`);
  return { config, raw };
}

function firstOf(
  name: SettingName,
  flags: ConfigSources["flags"],
  env: ConfigSources["env"],
  file: ReadonlyMap<string, RawSetting>,
): RawSetting | undefined {
  if (flags.has(name)) return { value: flags.get(name), origin: `--${name}` };
  const variable = environmentName(name);
  const fromEnv = given(env[variable]);
  if (fromEnv !== undefined) return { value: fromEnv, origin: variable };
  const fallback = settingOf(name).fallback;
  return file.get(name) ?? (fallback === undefined ? undefined : { value: fallback, origin: "default" });
}

function parseSettings(raw: ReadonlyMap<SettingName, RawSetting>): Settings {
  const result = schema.safeParse(Object.fromEntries([...raw].map(([name, { value }]) => [name, value])));
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  const name = String(issue?.path[0]) as SettingName;
  const found = raw.get(name);
  if (found === undefined) {
    throw new ConfigError(`${name} is missing: give --${name}, ${environmentName(name)}, or ${name} in a config file`);
  }
  throw invalidSetting(name, found, issue?.message);
}

/** The error for a setting's invalid value. It does not quote a secret, because errors end up in logs. */
export function invalidSetting(name: SettingName, { origin, value }: RawSetting, why = "not allowed"): ConfigError {
  return new ConfigError(`${origin} is ${settingOf(name).secret === true ? "not valid" : show(value)}: ${why}`);
}

/**
 * Makes sure that the node advertises no wildcard address, such as 0.0.0.0, because others cannot connect to one. If
 * the peer port listens on a wildcard address, `advertise` must say where the others can reach it. If HTTP does, and
 * `httpAdvertise` is not set, that becomes the advertised peer host with the HTTP port.
 * @throws ConfigError if no reachable address results
 */
export function withReachableAddresses(config: NodeConfig): NodeConfig {
  const { listen, http, advertise = listen } = config;
  if (isWildcard(advertise)) throw unreachable(config.advertise === undefined ? "listen" : "advertise", advertise);
  if (config.httpAdvertise !== undefined && isWildcard(config.httpAdvertise)) {
    throw unreachable("http-advertise", config.httpAdvertise);
  }
  if (config.httpAdvertise !== undefined || !isWildcard(http)) return config;
  if (http.port === 0) throw unreachable("http", http);
  return { ...config, httpAdvertise: { host: advertise.host, port: http.port } };
}

function unreachable(name: "listen" | "http" | "advertise" | "http-advertise", { host }: Address): ConfigError {
  const advertise = name.startsWith("http") ? "http-advertise" : "advertise";
  return new ConfigError(
    `${name} is ${show(host)}, which other machines cannot connect to: give --${advertise} HOST:PORT`,
  );
}

/**
 * The `KVORUM_` environment variables that are not among a node's settings, but are read elsewhere: by client commands,
 * applications or tests, or as the path of the config file. Unlike unknown ones, they are not refused as typos.
 */
const OTHER_VARIABLES = /^KVORUM_(URL$|TOKEN$|LINK_TOKEN$|GRANT_KEY$|WRITER$|CONFIG$|TEST_)/;
/**
 * Environment variables that Kubernetes and Docker inject into containers, with the address of a service or a linked
 * container whose name begins with "kvorum". They look like settings, but are not refused as unknown ones.
 */
const SERVICE_VARIABLES =
  /^KVORUM_(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT|PORT_\d+_(TCP|UDP)(_(PROTO|PORT|ADDR))?)$/;

function refuseUnknownVariables(env: ConfigSources["env"]): void {
  const known = new Set(settingNames.map(environmentName));
  for (const variable of Object.keys(env)) {
    if (!variable.startsWith("KVORUM_") || known.has(variable)) continue;
    if (OTHER_VARIABLES.test(variable) || SERVICE_VARIABLES.test(variable)) continue;
    const meant = closest(variable.slice("KVORUM_".length), settingNames);
    const advice =
      meant === undefined
        ? `the known settings are ${[...known].join(" ")}`
        : `did you mean ${environmentName(meant)}?`;
    throw new ConfigError(`${variable} in the environment is not a setting; ${advice}`);
  }
}

/** Reads the settings of a TOML or JSON file, and refuses unknown names. */
function fileSettings(path: string | undefined): ReadonlyMap<string, RawSetting> {
  const found = new Map<string, RawSetting>();
  if (path === undefined) return found;
  for (const [key, value] of Object.entries(readConfigFile(typedPath(path)))) {
    if (!(settingNames as readonly string[]).includes(key)) {
      const meant = closest(key, settingNames);
      const advice =
        meant === undefined ? `the known settings are ${settingNames.join(" ")}` : `did you mean ${meant}?`;
      throw new ConfigError(`${key} in ${path} is not a setting; ${advice}`);
    }
    found.set(key, { value, origin: `${key} in ${path}` });
  }
  return found;
}

/** An empty variable counts as not set, because compose files and shell scripts create such variables. */
function given(value: string | undefined): string | undefined {
  return value?.trim() === "" ? undefined : value;
}

function stringOf(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}

function show(value: unknown): string {
  const text = JSON.stringify(value) ?? String(value);
  return text.length > 80 ? `${text.slice(0, 80)}…` : text;
}
