/**
 * What the commands of `kvorum` share: the class `Cli`, through which they print, connect to the cluster and set their
 * exit code, and the options that many of them take.
 */
import type { TlsOptions } from "@kvorum/client";
import type { Log } from "@kvorum/core";
import { limits, parseDuration, writerProblem } from "@kvorum/core/checks";
import { InvalidArgumentError, Option, type Command } from "commander";
import type { BenchOptions, BenchOutput } from "./bench/run-bench.js";
import { formatAddress, isWildcard, parseAddress } from "../config/address.js";
import { formatDuration } from "../config/duration.js";
import { typedPath } from "../config/typed-text.js";
import type { RunConfig, RunningNode } from "../runtime/running-node.js";
import { version } from "../base/version.js";
import { KvorumApi } from "../rest-client/api.js";
import { exitCodes, type ExitCode } from "../terminal/exit.js";
import { ConnectionError } from "../rest-client/connection-error.js";
import { HttpClient } from "../rest-client/http-client.js";
import { silenceAfter } from "../rest-client/request-options.js";
import { widthOf, write, type Io } from "../terminal/io.js";
import { clusterOf, memberUrls, type KnownCluster } from "./cluster/known-members.js";
import { coloursFor, printable, type Colours } from "../terminal/output.js";
import { savedToken, tokenOfNode } from "./access/saved-tokens.js";
import { readTls } from "./access/tls.js";

/**
 * The parts of the command line that start nodes, wait for them, or run the benchmark. Each method loads its module
 * only when it is called, so that the commands that do not need it start fast.
 */
export interface Services {
  /**
   * The program and first arguments that run `kvorum start` in a child process, for each node of `kvorum dev` and of
   * `kvorum start --processes`.
   */
  readonly startCommand: readonly [string, ...string[]];
  /**
   * Waits until each node that `kvorum dev` has started sees the others up, agrees with them on the ring, moves no
   * data, and can read with a quorum. Returns false if this takes longer than `patienceMs`.
   */
  untilServing(urls: readonly string[], patienceMs: number, token?: string, env?: Io["env"]): Promise<boolean>;
  runNode(config: RunConfig, log: Log): Promise<RunningNode>;
  runBench(options: BenchOptions, output: BenchOutput): Promise<number>;
}

export interface KeyOptions extends ClientOptions {
  readonly sort?: string;
}

/** The options that the commands which connect to a cluster have in common. */
export interface ClientOptions {
  readonly url?: string;
  readonly token?: string | undefined;
  /** The path of the cluster's `ca.crt`, or of a directory with it and a client certificate. */
  readonly tls?: string;
  readonly json?: boolean;
  /** The request timeout, in milliseconds. */
  readonly timeout?: number;
}

const SILENCE_MS = 30_000;
const OTHER_SILENCE_MS = 2_000;
const DEFAULT_URL = "http://127.0.0.1:7400";

export class Cli {
  /** The exit code of the process, unless the command throws an error. */
  exit: ExitCode = exitCodes.done;
  readonly colours: Colours;
  readonly #warned = new Set<string>();
  #hasWarnedOfWriter = false;

  constructor(
    readonly io: Io,
    readonly services: Services,
  ) {
    this.colours = coloursFor(io.stdout, io.env);
  }

  /** Writes a message for the user to stderr, so that stdout has only the command's data. */
  say(line: string): void {
    this.io.stderr.write(`${line}\n`);
  }

  /** Prints a warning on stderr, unless this command has printed the same one before. */
  warn(text: string): void {
    if (this.#warned.size < this.#warned.add(text).size) this.say(`warning: ${printable(text)}`);
  }

  /** Writes data to stdout, unchanged. */
  async print(data: string | Uint8Array): Promise<void> {
    if (this.io.outlivesReader === true) this.io.stdout.write(data);
    else await write(this.io.stdout, data);
  }

  async printJson(document: unknown): Promise<void> {
    await this.print(`${JSON.stringify(document)}\n`);
  }

  /** How many columns the output may use. */
  get width(): number {
    // If stdout reports no width, because it is a pipe or a file, for example, the environment variable `COLUMNS` may
    // set one.
    const asked = Number(this.io.env["COLUMNS"]);
    return !this.io.stdout.columns && Number.isInteger(asked) && asked > 0 ? asked : widthOf(this.io.stdout);
  }

  /**
   * The token with which the command authenticates (see {@link tokenFor}), and the TLS settings from `--tls` or
   * `KVORUM_TLS`.
   */
  credentials(options: ClientOptions): { readonly token: string | undefined; readonly tls: TlsOptions | undefined } {
    const path = options.tls ?? typedPath(this.io.env["KVORUM_TLS"] ?? "");
    const token = this.tokenFor(options);
    return { token, tls: path === "" ? undefined : readTls(path, token !== undefined) };
  }

  /** What the user types before the name of a command, such as `kvorum` or `npx kvorum`. */
  get invocation(): string {
    return this.io.invocation ?? "kvorum";
  }

  /** Formats a command for the user to copy, such as `npx kvorum get`. */
  command(name: string): string {
    return `${this.invocation} ${name}`;
  }

  /** Runs `work` against the cluster that the options name. What it returns becomes the exit code. */
  async client(
    options: ClientOptions,
    work: (api: KvorumApi) => Promise<ExitCode | void>,
    connections = 8,
  ): Promise<void> {
    const api = this.apiOf(options, connections);
    try {
      this.exit = (await work(api)) ?? exitCodes.done;
    } finally {
      api.http.close();
    }
  }

  /** Creates the API of the node that the options name. The caller must close its `http` client. */
  apiOf(options: ClientOptions, connections: number): KvorumApi {
    const { timeout } = options;
    // `silenceMs` is the idle timeout: a request fails if no byte arrives for that long. Even with a short `--timeout`,
    // it must exceed the node's default timeout, which applies to requests that carry none, such as the lookup of a
    // table's name.
    const silenceMs = timeout === undefined ? SILENCE_MS : silenceAfter(Math.max(timeout, limits.requestTimeoutMs));
    const credentials = this.credentials(options);
    // With --url the user has chosen this very node, so there is no failover to another member, unless the command
    // enables it later with `keepToCluster`.
    const findOther =
      options.url === undefined
        ? (url: string) => this.#otherMember(url, clusterOf(this.io.env, url), credentials)
        : undefined;
    const http = new HttpClient(urlOf(this.io, options), {
      connections,
      silenceMs,
      findOther,
      ...credentials,
    });
    return new KvorumApi(http, this.#writer());
  }

  /**
   * Asks the node for the cluster's current members, and lets `api` fail over to any of them from now on, even if the
   * user has chosen the node with `--url`. That is for long work that must survive the loss of its node. Returns false
   * if the node has responded with an error, as for a token that may not see the members.
   */
  async keepToCluster(api: KvorumApi): Promise<boolean> {
    // An error response is ignored, because the token may merely lack the permission to see the members. If the node
    // has another problem, the command's later requests will report it.
    const view = await api.cluster().catch((error: unknown) => {
      if (error instanceof ConnectionError) throw error;
    });
    if (view === undefined) return false;
    const { http } = api;
    const known = { cluster: view.cluster, urls: [...new Set([http.url, ...memberUrls(http.url, view)])] };
    http.findOther = (url) => this.#otherMember(url, known, http.security);
    return true;
  }

  /**
   * The writer's name, which is stored with the versions that the command writes, so that a conflict shows who wrote
   * what. It is `KVORUM_WRITER`, or else the name of the system's user. Undefined if there is no such name, or if it is
   * invalid.
   */
  #writer(): string | undefined {
    const given = this.io.env["KVORUM_WRITER"]?.trim();
    const name = given || this.io.user;
    const problem = name === undefined ? undefined : writerProblem(name);
    if (problem === undefined) return name;
    if (given && !this.#hasWarnedOfWriter)
      this.say(`KVORUM_WRITER is ignored, and writes have no writer: ${printable(problem)}`);
    this.#hasWarnedOfWriter = true;
    return undefined;
  }

  /** Finds the URL of another member of the same cluster that responds, after the one at `url` has failed. */
  async #otherMember(
    url: string,
    known: KnownCluster | undefined,
    credentials: HttpClient["security"],
  ): Promise<string | undefined> {
    const urls = known?.urls ?? [];
    const at = urls.indexOf(url);
    // Try the members after `url` first. Those before it in the list may have failed in an earlier failover, and may
    // each take seconds to fail again.
    for (const other of [...urls.slice(at + 1), ...urls.slice(0, Math.max(0, at))]) {
      const http = new HttpClient(other, { connections: 1, silenceMs: OTHER_SILENCE_MS, member: true, ...credentials });
      try {
        // Check the cluster's id, because a different cluster may have this address by now.
        if ((await new KvorumApi(http).cluster()).cluster !== known?.cluster) continue;
        this.say(`${url} is not responding; trying ${other}`);
        return other;
      } catch {
        // This member is unreachable too, so try the next one.
      } finally {
        http.close();
      }
    }
    return undefined;
  }

  /**
   * The token to send to the node that the options name. It is the first of `--token`, `KVORUM_TOKEN`, the token that
   * `kvorum login` has saved for the URL, and the local node's administrator's token. Undefined if there is none.
   */
  tokenFor(options: ClientOptions): string | undefined {
    const { env } = this.io;
    const given = options.token?.trim() ?? (env["KVORUM_TOKEN"]?.trim() || savedToken(env, urlOf(this.io, options)));
    // The administrator's token from the local node's data directory (`KVORUM_DATA`) is used only if no URL was given,
    // because such a URL may be that of another cluster.
    return given ?? (options.url === undefined && !env["KVORUM_URL"] ? tokenOfNode(env) : undefined);
  }
}

export function urlOf({ env }: Io, { url, tls }: ClientOptions): string {
  const isSecure = (tls ?? env["KVORUM_TLS"] ?? "").trim() !== "";
  const local = urlOfNode(env["KVORUM_HTTP"]) ?? DEFAULT_URL;
  return url?.trim() ?? (env["KVORUM_URL"]?.trim() || (isSecure ? local.replace("http:", "https:") : local));
}

/**
 * The URL of the node on this machine, from `KVORUM_HTTP`, the address on which a node listens. Kvorum's container
 * image sets that variable, so commands in the container find their node. Undefined if it is unset or malformed, or has
 * port 0, for which the system chooses the port.
 */
function urlOfNode(http: string | undefined): string | undefined {
  const address = http === undefined ? undefined : parseAddress(http.trim());
  if (address === undefined || address.port === 0) return undefined;
  return `http://${formatAddress(isWildcard(address) ? { ...address, host: "127.0.0.1" } : address)}`;
}

/**
 * Returns the options with an explicit `url`, which turns off the failover to other members. This is for commands that
 * are about one particular node, such as `kvorum health`.
 */
export function ofOneNode<T extends ClientOptions>(cli: Cli, options: T): T {
  return { ...options, url: urlOf(cli.io, options) };
}

/** Adds a command to `program`, with `--help` and `--version`. */
export function addCommand(program: Command, name: string, description: string): Command {
  return program.command(name).description(description).version(version);
}

/** Adds a command that connects to a cluster, with the {@link ClientOptions} other than `--timeout`. */
export function addClientCommand(program: Command, name: string, description: string): Command {
  return addCommand(program, name, description)
    .option("--url <url>", `the HTTP address of any node (default: KVORUM_URL, or ${DEFAULT_URL})`)
    .option(
      "--token <token>",
      "the access token, if the cluster requires authentication (default: KVORUM_TOKEN, or the token saved by login)",
    )
    .option(
      "--tls <path>",
      "the cluster's ca.crt, or a directory that contains it and a client certificate (default: KVORUM_TLS)",
    )
    .option("--json", "print the result as one JSON document, in the format of the HTTP API");
}

/**
 * The option `--sort`, for commands that name a key. In an ordered bucket a key holds many items, and the sort key
 * selects one of them.
 */
export function sortOption(): Option {
  return new Option("--sort <sort>", "the item's sort key, in an ordered bucket (default: the empty string)");
}

/** Adds the quorum options `--r` or `--w`, with `--strict` and `--timeout`. */
export function addQuorumOptions(command: Command, kinds: readonly ("r" | "w")[]): Command {
  const what = {
    r: "how many replicas must respond to the read",
    w: "how many replicas must acknowledge the write",
  } as const;
  for (const kind of kinds) command.option(`--${kind} <replies>`, `${what[kind]}: 1…n, one, quorum or all`);
  return addTimeoutOption(
    command.option("--strict", "use a strict quorum: count only the key's primary replicas, not fallbacks"),
  );
}

export function addTimeoutOption(command: Command): Command {
  return command.addOption(new Option("--timeout <duration>", "the request timeout, such as 2s").argParser(timeout));
}

/** Creates the parser for an option that takes a whole number from `from` to `to`. */
export function wholeNumber(from: number, to: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,15}$/.test(text.trim()) ? Number(text) : Number.NaN;
    if (value >= from && value <= to) return value;
    throw new InvalidArgumentError(`It is a whole number from ${from} to ${to}.`);
  };
}

/** Parses the value of `--timeout` into milliseconds. */
function timeout(text: string): number {
  const ms = duration(text);
  if (ms <= limits.requestTimeoutMaxMs) return ms;
  throw new InvalidArgumentError(`It is at most ${formatDuration(limits.requestTimeoutMaxMs)}.`);
}

/** Parses an option's duration, which must be above zero, into milliseconds. */
export function duration(text: string): number {
  const ms = parseDuration(text);
  if (ms !== undefined && ms > 0) return ms;
  throw new InvalidArgumentError("It is a duration such as 200ms, 10s or 3h.");
}
