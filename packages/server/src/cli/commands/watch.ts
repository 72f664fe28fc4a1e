/** `watch`: prints changes as they happen, one on each line, and resumes after a lost connection. */
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { bucketProblem, withDigits } from "@kvorum/core/checks";
import type { Command } from "commander";
import { expect } from "../../rest-client/replies.js";
import type { ListedItem } from "../../rest-client/envelope.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, wholeNumber, type Cli } from "../cli.js";
import { LIST_HELP, printItems, siblingsParameter, type DocumentOptions } from "../conflicts/documents.js";
import { CliError, usageError } from "../../terminal/exit.js";
import { ConnectionError } from "../../rest-client/connection-error.js";
import { query, segment } from "../../rest-client/paths.js";
import { readAll } from "../../terminal/io.js";
import { StopRequest } from "../../terminal/stop-request.js";
import { lineOf } from "./entries.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { tellIfUnknown } from "../buckets/unknown-bucket.js";

interface WatchOptions extends DocumentOptions {
  readonly key?: string;
  readonly prefix?: string;
  readonly cursor?: string;
  readonly limit?: number;
}

/**
 * The fields of one message in a stream of server-sent events, where an empty line ends each message. All are optional,
 * because a message may have only an id, or none of these fields.
 */
type Block = Partial<Record<"event" | "id" | "data", string>>;

const RETRY_MS = 500;

export function addWatchCommand(program: Command, cli: Cli): void {
  addClientCommand(program, "watch", "stream the changes to a bucket, a prefix or a key, until Ctrl-C")
    .argument("<bucket>")
    .argument("[key]", "watch only this key; in an ordered bucket, all of its items")
    .option("--key <key>", "the same as the key argument")
    .option("--prefix <prefix>", "only keys that begin with this prefix; if you give a key, it applies to sort keys")
    .option("--limit <count>", "exit after this many changes", wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option("--cursor <id>", "resume after the event with this ID; --json prints one event per line, with its ID")
    .option("--document", LIST_HELP)
    .action(async (bucket: string, key: string | undefined, options: WatchOptions) => {
      const problem = bucketProblem(bucket);
      if (problem !== undefined) throw usageError(problem);
      if (key !== undefined && options.key !== undefined) throw usageError("name the key once");
      const pathAt = (cursor: string | undefined, siblings: string | undefined): string =>
        `/v1/watch/${segment(bucket)}${query({ key: key ?? options.key, prefix: options.prefix, cursor, siblings })}`;
      await cli.client(options, async (api) => {
        await refuseTable(api, bucket);
        await tellIfUnknown(cli, api, bucket);
      });
      const stop = new StopRequest(cli.io);
      const ended = new AbortController();
      await Promise.race([stop.requested, follow(cli, pathAt, options, ended.signal)]).finally(() => {
        ended.abort();
        stop.dispose();
      });
    });
}

/**
 * Follows the stream of changes, and reconnects after temporary errors. A failure before the first connection is not
 * retried, because a wrong address must not look like a quiet bucket.
 */
async function follow(
  cli: Cli,
  pathAt: (cursor: string | undefined, siblings: string | undefined) => string,
  options: WatchOptions,
  signal: AbortSignal,
): Promise<void> {
  let { cursor, limit: left = Infinity } = options;
  let connections = 0;
  let knowsMembers = false;
  let findOther: KvorumApi["http"]["findOther"];
  for (;;) {
    const api = cli.apiOf(options, 1);
    const { http } = api;
    http.findOther = findOther ?? http.findOther;
    const close = (): void => http.close();
    signal.addEventListener("abort", close);
    try {
      // Ask for the cluster's members again at each connection, to know where to fail over, because a watch may outlive
      // all the members that it began with.
      if (await cli.keepToCluster(api)) knowsMembers = true;
      findOther = http.findOther;
      const body = await open(http, pathAt(cursor, siblingsParameter(cli, options)));
      for await (const { event, id, data = "{}" } of blocksOf(body)) {
        cursor = id ?? cursor;
        if (event === "ready" && connections++ > 0) cli.say("connected again");
        else if (event !== undefined) await show(cli, options, event, id, data);
        if (event === "change" && --left === 0) return;
      }
      const alone = knowsMembers
        ? ""
        : `, only to ${http.url}: a token needs the observe permission to discover the other nodes`;
      if (!signal.aborted) cli.say(`the connection has ended; connecting again${alone}`);
    } catch (error) {
      if (connections === 0 || !isPassing(error)) throw error;
    } finally {
      signal.removeEventListener("abort", close);
      close();
    }
    await sleep(RETRY_MS, undefined, { signal });
  }
}

async function open(http: KvorumApi["http"], path: string): Promise<Readable> {
  const reply = await http.download({ method: "GET", path });
  if (reply.status !== 200) expect({ ...reply, body: await readAll(reply.body) }, 200);
  return reply.body;
}

function isPassing(error: unknown): boolean {
  const status = error instanceof CliError ? Number(error.problem["status"]) : 0;
  return error instanceof ConnectionError || status >= 500 || status === 429;
}

/** Parses server-sent events. It ends without an error when the connection ends or breaks. */
async function* blocksOf(body: Readable): AsyncGenerator<Block> {
  let block: Block = {};
  let rest = "";
  try {
    for await (const chunk of body.setEncoding("utf8")) {
      const lines = (rest + String(chunk)).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        const name = /^(event|id|data): /.exec(line)?.[1] as keyof Block | undefined;
        if (name !== undefined) block[name] = line.slice(name.length + 2);
        if (line !== "") continue;
        yield block;
        block = {};
      }
    }
  } catch {
    // The connection broke. The caller reconnects.
  }
}

async function show(
  cli: Cli,
  options: WatchOptions,
  event: string,
  id: string | undefined,
  data: string,
): Promise<void> {
  const change = withDigits(data) as unknown as ListedItem & { readonly deleted: boolean };
  if (options.json === true) return await printItems(cli, options, { event, id, ...change });
  if (event === "ready") return cli.say("watching; Ctrl-C ends it");
  if (event === "reset") return await cli.print("reset\n");
  await cli.print(`${change.deleted ? "delete" : "put"}\t${lineOf(cli, change)}`);
}
