/**
 * `start --processes`: chooses the names, data directories, ports and zone of the members that one command runs on one
 * machine (decision 40).
 */
import { existsSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { formatAddress, type Address } from "../../config/address.js";
import { availableMemory, defaultMemory } from "../../config/memory.js";
import type { ResolvedConfig } from "../../config/resolve-config.js";
import type { NodeConfig } from "../../config/node-config.js";
import { environmentName, settingNames, type SettingName } from "../../config/settings.js";
import { FORMAT_FILE } from "../../storage/data-folder/format-file.js";
import { hasLeft } from "../../storage/data-folder/left.js";
import { PORT_MAX, PORTS_PER_NODE, seedsAmong, type ChildNodePlan } from "./child-node.js";
import { usageError } from "../../terminal/exit.js";

type Env = Readonly<Record<string, string | undefined>>;

export interface ProcessPlan extends ChildNodePlan {
  readonly data: string;
  /**
   * All settings of the member, as environment variables, because they may include tokens. Other users of the machine
   * can read a process's arguments, but not its environment.
   */
  readonly env: Env;
}

/**
 * The path of the file that marks the cluster as bootstrapped. `start --processes` creates it once all its members have
 * been ready. From then on the first member gets seeds too, so that it does not bootstrap a second cluster if it loses
 * its data directory (`seedsAmong`).
 */
export function foundedFile(data: string, name: string): string {
  return join(data, `${name}.founded`);
}

/**
 * The members that `start --processes` runs, at least one. With `--processes auto` there is one for each of the
 * `cores`, or more if the data directory already has more. Members that have left their cluster are omitted.
 * @throws CliError if the data directory or the ports do not suit these members, as when it has data of members that
 * would not run
 */
export function processPlans(resolved: ResolvedConfig, env: Env, cores: number): readonly ProcessPlan[] {
  const { config, raw } = resolved;
  const data = resolve(config.data);
  if (existsSync(join(data, FORMAT_FILE))) {
    throw usageError(
      `${data} is the data directory of a single member: with --processes, name another directory, in which ` +
        "each member gets its own",
    );
  }
  const asked = textOf(raw.get("processes")?.value).trim().toLowerCase();
  const count = countOf(asked === "auto" ? undefined : Number(asked), cores, data, config.name);
  const members = Array.from({ length: count }, (_, index) => memberAt(index, config, data)).filter(
    (member) => !hasLeft(member.data),
  );
  if (members.length === 0) throw usageError(`all members in ${data} have left their cluster: name a new directory`);
  const given = [...raw].filter(([, { origin }]) => origin !== "default");
  const shared = Object.fromEntries(given.map(([name, { value }]) => [name, textOf(value)]));
  // By default all members on this machine form one zone. Replicas are spread across zones, so a key has two replicas
  // on this machine only if there are too few other zones.
  const zone = raw.get("zone")?.origin === "default" ? config.name : config.zone;
  const tokens = textOf(raw.get("join-token")?.value)
    .trim()
    .split(/[,\s]+/);
  const peers = members.map(({ listen, advertise = listen }) => advertise);
  const isFounded = existsSync(foundedFile(data, config.name));
  const others = Object.entries(env).filter(([name]) => !settingVariables.has(name));
  return members.map(({ index, ...own }, place) => {
    const settings: Settings = {
      ...shared,
      ...own,
      zone,
      memory: shared["memory"] ?? String(defaultMemory(availableMemory(), members.length)),
      seeds: config.seeds.length > 0 ? shared["seeds"] : seedsAmong(peers, place, isFounded).join(","),
      "join-token": tokens[index] ?? tokens[0],
      "new-admin-token": place === 0 ? shared["new-admin-token"] : undefined,
      processes: undefined,
    };
    const variables = Object.entries(settings).map(([name, value]) => [environmentName(name), value]);
    const { name, data: folder, http, listen: peer } = own;
    // The name is an argument too, so that `ps` shows which process is which member.
    return {
      name,
      data: folder,
      http,
      peer,
      args: ["--name", name],
      env: Object.fromEntries([...others, ...variables]),
    };
  });
}

type Settings = Partial<Record<SettingName, string | undefined>>;

/** The name, data directory and addresses of the member at `index`, counted from 0. */
function memberAt(index: number, { name, http, listen, dynamodb, advertise, httpAdvertise }: NodeConfig, data: string) {
  const own = `${name}-${index + 1}`;
  return {
    index,
    name: own,
    data: join(data, own),
    http: nextAddress(http, index),
    listen: nextAddress(listen, index),
    dynamodb: dynamodb && nextAddress(dynamodb, index),
    advertise: advertise && nextAddress(advertise, index),
    "http-advertise": httpAdvertise && nextAddress(httpAdvertise, index),
  };
}

const settingVariables = new Set([...settingNames, "config"].map(environmentName));

/**
 * Converts a setting's value to the text of an environment variable. A value from a config file may also be a number, a
 * boolean or an array.
 */
function textOf(value: unknown): string {
  return Array.isArray(value) ? value.join(",") : String((value ?? "") as string | number | boolean);
}

/**
 * How many members `start --processes` plans for. `asked` is undefined for `auto`. Members are numbered from 1. The
 * count must include each one that has a directory under `data` and has not left its cluster, because such a member
 * still holds replicas.
 */
function countOf(asked: number | undefined, cores: number, data: string, name: string): number {
  const numbers = (existsSync(data) ? readdirSync(data) : []).flatMap((folder) => {
    const number = folder.startsWith(`${name}-`) ? folder.slice(name.length + 1) : "";
    return /^[1-9]\d?$/.test(number) && !hasLeft(join(data, folder)) ? Number(number) : [];
  });
  const last = Math.max(0, ...numbers);
  if (asked === undefined) return Math.max(cores, last);
  if (asked >= last) return asked;
  throw usageError(
    `${data} has the data of ${name}-${last}: give --processes ${last}, and let it leave the cluster first`,
  );
}

function nextAddress({ host, port }: Address, index: number): string {
  const next = port + PORTS_PER_NODE * index;
  if (port === 0)
    throw usageError(
      "with --processes, --http, --listen and --dynamodb need a port: the others are counted up from it",
    );
  if (next > PORT_MAX) throw usageError(`${index + 1} processes from port ${port} need ports up to ${next}`);
  return formatAddress({ host, port: next });
}
