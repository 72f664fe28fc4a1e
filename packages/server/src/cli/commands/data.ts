/**
 * `put`, `patch`, `get`, `delete`: the commands for one key, and their options for many. Values come from an
 * argument or stdin and go to stdout, while messages go to stderr.
 */
import type { ItemKey } from "@kvorum/client";
import { randomUUID } from "node:crypto";
import {
  KVORUM_PATCH_TYPE,
  MERGE_PATCH_TYPE,
  parseJson,
  patchTypeFor,
  quoted,
  syntaxErrorSuffix,
} from "@kvorum/core/checks";
import { Option, type Command } from "commander";
import { guessedType } from "../../values/content-type.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { keyPath } from "../../rest-client/paths.js";
import type { Stored } from "../../rest-client/replies.js";
import type { WriteOptions } from "../../rest-client/request-options.js";
import {
  addClientCommand,
  addQuorumOptions,
  ofOneNode,
  sortOption,
  type Cli,
  type ClientOptions,
  type KeyOptions,
} from "../cli.js";
import { tellQuestions } from "../conflicts/documents.js";
import { CliError, exitCodes, notFoundError, usageError } from "../../terminal/exit.js";
import { readAll } from "../../terminal/io.js";
import { plural } from "../../terminal/output.js";
import { hintingAtTable, type Outcome } from "../buckets/table-hint.js";
import type { BulkOptions } from "../queries/bulk-change.js";
import { addSelectingOptions, type Body } from "../queries/selecting.js";
import { getValue, printValue, quorumOf, type GetOptions } from "./get.js";

interface DataOptions extends GetOptions {
  readonly context?: string;
  readonly blind?: boolean;
  readonly contentType?: string;
  readonly ifAbsent?: boolean;
  readonly ifExists?: boolean;
  readonly ifVersion?: string;
  readonly ttl?: string;
  readonly type?: keyof typeof patchTypes;
  readonly idempotencyKey?: string;
}

interface ChangeOptions extends DataOptions, BulkOptions {}

/** The options that select many items, and those that only a single key can have. */
const OF_MANY = ["where", "search", "key", "prefix", "all"] as const;
const OF_ONE = ["sort", "context", "ifVersion", "ttl", "strict"];

function addBulkOptions(command: Command, verb: "patch" | "delete"): void {
  addSelectingOptions(command)
    .option("--prefix <prefix>", `${verb} all keys that begin with this prefix, with their collections`)
    .option("--all", `${verb} every item of the bucket, or of --key`)
    .option("--dry-run", `with --where or --prefix: list the keys, and ${verb} nothing`)
    .option("--yes", "with --where or --prefix: do not ask for confirmation");
  for (const option of command.options)
    if (OF_MANY.some((name) => name === option.attributeName())) option.conflicts(OF_ONE);
}

function isOfMany(options: ChangeOptions): boolean {
  if (OF_MANY.some((name) => options[name] !== undefined)) return true;
  if (options.dryRun === true) throw usageError("--dry-run needs --prefix or --where");
  return false;
}

const patchTypes = { merge: MERGE_PATCH_TYPE, kvorum: KVORUM_PATCH_TYPE };

function ifVersionOption(): Option {
  const help =
    "in a strongly consistent bucket: write only if the key has this version (printed by get and put), otherwise " +
    "exit with 1";
  return new Option("--if-version <version>", help).conflicts(["context", "blind", "ifAbsent"]);
}

function documentOption(): Option {
  const help =
    "treat the value as a JSON document: unresolved conflicts are kept, unless this write changes their fields";
  return new Option("--document", help).conflicts(["blind", "ifVersion"]);
}

function idempotencyKeyOption(what: string): Option {
  return new Option(
    "--idempotency-key <key>",
    `makes the ${what} safe to retry: repeating it with the same idempotency key applies it only once`,
  );
}

export function addDataCommands(program: Command, cli: Cli): void {
  const onKey = (
    bucket: string,
    key: string,
    options: KeyOptions,
    work: (api: KvorumApi) => Promise<Outcome>,
  ): Promise<void> =>
    cli.client(options, (api) => {
      // Validate the names first: `keyPath` throws for an invalid one, so that no request is sent.
      keyPath(bucket, { key, sort: options.sort });
      return hintingAtTable(cli, api, bucket, () => work(api));
    });

  const onMany = (bucket: string, action: "patch" | "delete", change: Body, options: ChangeOptions): Promise<void> =>
    cli.client(options, async (api) =>
      new (await import("../queries/bulk-change.js")).BulkChange(cli, api, bucket, action, change, options).run(),
    );

  const put = addClientCommand(
    program,
    "put",
    "write a value, replacing the key's current value; reads the value from stdin if you omit it",
  )
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .argument("[value]", "the value to store; put -- before it if it begins with a dash")
    .option(
      "--context <context>",
      "the causal context from an earlier get; the write replaces only the versions that get returned",
    )
    .addOption(
      new Option(
        "--blind",
        "write without reading first; existing values are kept as concurrent versions (siblings)",
      ).conflicts(["context", "ifAbsent"]),
    )
    .addOption(documentOption())
    .option(
      "--content-type <type>",
      "the media type to store with the value (default: detected as JSON, text or bytes)",
    )
    .option(
      "--ttl <duration>",
      "expire the value after this time, such as 30m; use none to override the bucket's TTL and keep it",
    )
    .option(
      "--if-absent",
      "write only if a quorum read finds no value, otherwise exit with 1; only a strongly consistent bucket " +
        "guarantees a single winner",
    )
    .addOption(ifVersionOption())
    .addOption(idempotencyKeyOption("write"));
  addQuorumOptions(put, ["w"]).action((bucket: string, key: string, value: string | undefined, options: DataOptions) =>
    onKey(bucket, key, options, (api) => putValue(cli, api, bucket, { key, sort: options.sort }, value, options)),
  );

  const patch = addClientCommand(
    program,
    "patch",
    "update part of a JSON value and print the result; exits with 4 if the key has concurrent versions that " +
      "cannot be merged, unless you use --document; with --where or --prefix, patch all that match",
  )
    .argument("<bucket>")
    .argument("[key]", "left out with --where or --prefix")
    .addOption(sortOption())
    .argument(
      "[patch]",
      "a JSON Merge Patch, or an object of increment, add, remove, set and rename operations by path, with an optional " +
        "initial value; read from stdin if omitted",
    )
    .addOption(documentOption())
    .addOption(
      new Option("--type <type>", "the patch format; detected from the patch if omitted").choices(
        Object.keys(patchTypes),
      ),
    )
    .option(
      "--ttl <duration>",
      "expire the value after this time, such as 30m, or none to remove its TTL (default: unchanged)",
    )
    .addOption(
      new Option("--if-exists", "do not create the key: exit with 3 if it has no value").conflicts("ifVersion"),
    )
    .addOption(ifVersionOption())
    .addOption(idempotencyKeyOption("patch"));
  addBulkOptions(patch, "patch");
  addQuorumOptions(patch, ["r", "w"]).action(
    async (bucket: string, key: string | undefined, text: string | undefined, options: ChangeOptions) => {
      if (!isOfMany(options) && key !== undefined)
        return onKey(bucket, key, options, (api) =>
          patchValue(cli, api, bucket, { key, sort: options.sort }, text, options),
        );
      if (!isOfMany(options) || text !== undefined) throw usageError("name either a key, or --where or --prefix");
      const given = (await givenOrRead(cli, key, "patch")).toString().replace(/^\ufeff/, "");
      const parsed = parseJson(given);
      if (!parsed.ok) throw usageError(`the patch ${parsed.reason}${syntaxErrorSuffix(given)}`);
      const change = { patch: parsed.value, mergePatch: options.type === "merge" };
      return withOwnKey(options, ({ idempotencyKey }) =>
        onMany(bucket, "patch", { ...change, idempotencyKey }, options),
      );
    },
  );

  const get = addClientCommand(
    program,
    "get",
    "read a value and print its exact bytes; exits with 4 if the key has concurrent versions (siblings)",
  )
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .option("--local", "read only this node's copy, without a quorum or read repair")
    .option("--merge", "print a three-way merge of the siblings without storing it; exits with 4 only if they conflict")
    .addOption(
      new Option(
        "--document",
        "read as kv.documents does: merge the siblings, use the newest value for each conflict, list the " +
          "conflicts, and exit with 0",
      ).conflicts(["merge", "sibling"]),
    )
    .addOption(
      new Option(
        "--sibling <version>",
        "print only one sibling, identified by its version ID (dot) or by its number in the current output of get",
      ).conflicts(["json", "merge"]),
    )
    .addOption(
      new Option("--only-context", "print only the causal context, to pass to a later write").conflicts([
        "json",
        "sibling",
      ]),
    )
    .addOption(
      new Option(
        "--only-version",
        "in a strongly consistent bucket: print only the version, to pass to --if-version",
      ).conflicts(["json", "sibling", "onlyContext"]),
    )
    .option("--raw", "print the raw bytes even to a terminal, which may interpret control characters in them");
  addQuorumOptions(get, ["r"]).action((bucket: string, key: string, options: DataOptions) =>
    onKey(bucket, key, options.local === true ? ofOneNode(cli, options) : options, (api) =>
      getValue(cli, api, bucket, { key, sort: options.sort }, options),
    ),
  );

  const remove = addClientCommand(
    program,
    "delete",
    "delete a key's current value, or all that match --where or --prefix; a concurrent write is not deleted",
  )
    .argument("<bucket>")
    .argument("[key]")
    .addOption(sortOption())
    .option(
      "--context <context>",
      "the causal context from an earlier get; deletes only the versions that get returned",
    )
    .addOption(ifVersionOption())
    .addOption(idempotencyKeyOption("delete"))
    .option("--purge", "also erase the history, on every node and at linked sites");
  addBulkOptions(remove, "delete");
  addQuorumOptions(remove, ["w"]).action((bucket: string, key: string | undefined, options: ChangeOptions) => {
    const { purge, idempotencyKey } = options;
    if (isOfMany(options) === (key !== undefined)) throw usageError("name either a key or a --prefix, or use --where");
    if (key === undefined) return onMany(bucket, "delete", { purge, idempotencyKey }, options);
    return onKey(bucket, key, options, (api) => deleteValue(cli, api, bucket, { key, sort: options.sort }, options));
  });
}

async function deleteValue(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: ItemKey,
  options: ChangeOptions,
): Promise<Outcome> {
  const { json = false, context, ifVersion, purge } = options;
  // Find out whether the key has a value, which the response to a DELETE does not tell. That decides only what the user
  // is told: "deleted", or "the key had no value" with hints at a possible mistake. The read is skipped with `--json`,
  // and if the user has given a context or a version.
  const isThere = json || (context ?? ifVersion) !== undefined || (await api.exists(bucket, key, options.timeout));
  const stored = await written(options, ifVersion !== undefined, (each) =>
    api.delete(bucket, key, { ...each, context, purge }),
  );
  const what = isThere ? "deleted" : "the key had no value";
  await told(cli, options, purge ? `${what}; its history is erased` : what, stored, 0);
  if (!isThere && key.sort === undefined && (await api.isOrdered(bucket)))
    cli.say("the bucket is ordered, so the key's items were not deleted: select an item with --sort, or use --prefix");
  return isThere ? undefined : "missed";
}

/**
 * Sends a write with the command's options. `needsKey` gives it an idempotency key, for a write that cannot simply be
 * repeated: a patch might increment twice, and a conditional write would fail because of its own first attempt. A key
 * from `--idempotency-key` is sent in any case.
 */
function written<T>(options: DataOptions, needsKey: boolean, send: (each: WriteOptions) => Promise<T>): Promise<T> {
  const each = { ...quorumOf(options), ifVersion: options.ifVersion, ttl: options.ttl, document: options.document };
  if (!needsKey && options.idempotencyKey === undefined) return send(each);
  return withOwnKey(options, (named) => send({ ...each, ...named }));
}

/**
 * Sends a write that must not take effect twice, with the user's idempotency key or else a random one. If the write
 * fails but may have taken effect, and a retry can settle that, the error tells the user with which key to repeat it.
 */
export async function withOwnKey<T>(
  { idempotencyKey: given }: { readonly idempotencyKey?: string },
  send: (named: { readonly idempotencyKey: string; readonly attempt?: number }) => Promise<T>,
): Promise<T> {
  const idempotencyKey = given ?? randomUUID();
  if (!/^[\x20-\x7e]+$/.test(idempotencyKey)) throw usageError("--idempotency-key takes printable ASCII characters");
  try {
    return await send({ idempotencyKey, ...(given === undefined && { attempt: 1 }) });
  } catch (error) {
    if (!(error instanceof CliError) || error.problem["effect"] !== "unknown") throw error;
    // The error `outcome-unknown` means that not even a retry can determine the outcome. So it gets no advice to run
    // the command again.
    if (error.problem.type === "urn:kvorum:outcome-unknown") throw error;
    const advice = `; run the command again with --idempotency-key ${quoted(idempotencyKey)}`;
    const detail = error.problem.detail.replace(/(; run the command again)?$/, () => advice);
    throw new CliError(error.exit, { ...error.problem, detail, idempotencyKey });
  }
}

/**
 * Reports a completed write: as JSON on stdout with `--json`, otherwise in words on stderr. The words also say if
 * concurrent versions (siblings) remain, except after a write of a document, which is recognized by the field
 * `questions`. `own` is how many of the counted `siblings` this write has created itself: 1, or 0 for a delete.
 */
export async function told(
  cli: Cli,
  { json }: ClientOptions,
  what: string,
  { context, version, siblings, questions }: Stored,
  own = 1,
): Promise<void> {
  if (json === true) return await cli.printJson({ context, version, siblings, questions });
  const others = questions === undefined ? siblings - own : 0;
  const verb = others === 1 ? "remains" : "remain";
  const beside = others > 0 ? `\n${plural(others, "other version")} ${verb}: ${cli.command("get")} shows all` : "";
  const next = version === undefined ? context && `\ncontext ${context}` : `\nversion ${version}`;
  cli.say(`${what}${beside}${next ?? ""}`);
}

async function putValue(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: ItemKey,
  value: string | undefined,
  options: DataOptions,
): Promise<void> {
  const body = await givenOrRead(cli, value, "value");
  const { ifAbsent = false, blind = false, document = false } = options;
  const { contentType = document ? "application/json" : guessedType(body) } = options;
  if (blind && (await api.isConsistent(bucket)))
    throw usageError(
      `the bucket ${bucket} is consistent, so a write cannot leave a value as its sibling: use --if-absent`,
    );
  const isConditional = ifAbsent || options.ifVersion !== undefined;
  const { context = blind || document || isConditional ? undefined : "current" } = options;
  const stored = await written(options, isConditional, (each) =>
    api.put(bucket, key, body, { ...each, context, ifAbsent, contentType }),
  );
  await told(cli, options, "stored", stored);
  if (options.json !== true) await tellQuestions(cli, api, { bucket, ...key }, stored.questions ?? 0, options);
}

export async function givenOrRead(cli: Cli, given: string | undefined, what: string): Promise<Buffer> {
  if (given !== undefined) return Buffer.from(given);
  if (cli.io.stdin.isTTY === true) cli.say(`reading the ${what} from the terminal; end it with Ctrl-D`);
  return await readAll(cli.io.stdin);
}

async function patchValue(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: ItemKey,
  text: string | undefined,
  options: DataOptions,
): Promise<void> {
  const body = await givenOrRead(cli, text, "patch");
  const contentType = options.type === undefined ? patchTypeFor(body.toString()) : patchTypes[options.type];
  const ifExists = options.ifExists === true;
  const {
    value,
    version,
    questions = 0,
  } = await written(ifExists ? { ...options, ifVersion: "*" } : options, true, (each) =>
    api.patch(bucket, key, body, { ...each, contentType }),
  ).catch((error: unknown) => {
    if (ifExists && error instanceof CliError && error.problem.status === 412) throw notFoundError({ bucket, ...key });
    if (!(error instanceof CliError) || error.exit !== exitCodes.siblings) throw error;
    throw new CliError(error.exit, {
      ...error.problem,
      detail: `${error.message}; use --document to patch JSON that has unresolved conflicts`,
    });
  });
  await printValue(cli, value.at(-1) === 0x0a ? value : Buffer.concat([value, Buffer.from("\n")]), options);
  if (version !== undefined) cli.say(cli.colours.dim(`version ${version}`));
  await tellQuestions(cli, api, { bucket, ...key }, questions, options);
}
