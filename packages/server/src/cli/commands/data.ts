/** `put`, `patch`, `get`, `delete`: one key. Values pass through unchanged on stdin and stdout; messages go to stderr. */
import type { ItemKey } from "@kvorum/client";
import { randomUUID } from "node:crypto";
import {
  KVORUM_PATCH_TYPE,
  MERGE_PATCH_TYPE,
  patchTypeFor,
  printJson,
  quoted,
  replacementProblem,
  replacesWhole,
} from "@kvorum/core/checks";
import { Option, type Command } from "commander";
import { guessedType } from "../../content-type.js";
import type { KvorumApi } from "../api.js";
import { keyPath } from "../http/paths.js";
import type { Stored } from "../http/replies.js";
import type { WriteOptions } from "../http/request-options.js";
import {
  addClientCommand,
  addQuorumOptions,
  ofOneNode,
  sortOption,
  type Cli,
  type ClientOptions,
  type KeyOptions,
} from "../cli.js";
import { tellQuestions } from "../documents.js";
import { CliError, exitCodes, usageError } from "../exit.js";
import { readAll } from "../io.js";
import { plural } from "../output.js";
import { hintingAtTable, type Outcome } from "../table-names.js";
import { getValue, printValue, quorumOf, type GetOptions } from "./get.js";

interface DataOptions extends GetOptions {
  readonly context?: string;
  readonly blind?: boolean;
  readonly contentType?: string;
  readonly ifAbsent?: boolean;
  readonly ifVersion?: string;
  readonly ttl?: string;
  readonly type?: keyof typeof patchTypes;
  readonly idempotencyKey?: string;
}

const patchTypes = { merge: MERGE_PATCH_TYPE, kvorum: KVORUM_PATCH_TYPE };

function ifVersionOption(): Option {
  const help = "in a consistent bucket: only if the value has this version, which get and put print; otherwise exit 1";
  return new Option("--if-version <version>", help).conflicts(["context", "blind", "ifAbsent"]);
}

function documentOption(): Option {
  const help = "write a JSON document: its open questions stay, unless this changes their paths";
  return new Option("--document", help).conflicts(["blind", "ifVersion"]);
}

function idempotencyKeyOption(what: string): Option {
  return new Option("--idempotency-key <key>", `names this ${what}: with the same key it takes effect once`);
}

export function addDataCommands(program: Command, cli: Cli): void {
  const onKey = (
    bucket: string,
    key: string,
    options: KeyOptions,
    work: (api: KvorumApi) => Promise<Outcome>,
  ): Promise<void> =>
    cli.client(options, (api) => {
      // With an invalid name, nothing is sent.
      keyPath(bucket, { key, sort: options.sort });
      return hintingAtTable(cli, api, bucket, () => work(api));
    });

  const put = addClientCommand(
    program,
    "put",
    "write a value in the place of what a quorum sees now; stdin is the value when none is given",
  )
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .argument("[value]", "after -- when it begins with a dash")
    .option("--context <context>", "of the read that this write follows: it replaces what that read saw")
    .addOption(
      new Option("--blind", "replace nothing: existing values remain as siblings").conflicts(["context", "ifAbsent"]),
    )
    .addOption(documentOption())
    .option("--content-type <type>", "stored with the value (default: JSON, text or bytes, whichever it is)")
    .option(
      "--ttl <duration>",
      "hide the value after this time, such as 30m; none: keep it, even if its bucket has a ttl",
    )
    .option(
      "--if-absent",
      "only if a quorum sees no value, otherwise exit 1; in a consistent bucket only one such write wins",
    )
    .addOption(ifVersionOption())
    .addOption(idempotencyKeyOption("write"));
  addQuorumOptions(put, ["w"]).action((bucket: string, key: string, value: string | undefined, options: DataOptions) =>
    onKey(bucket, key, options, (api) => putValue(cli, api, bucket, { key, sort: options.sort }, value, options)),
  );

  const patch = addClientCommand(
    program,
    "patch",
    "change a part of a JSON value, and print the new one; exits 4 when its siblings cannot be merged, except with --document",
  )
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .argument("[patch]", "a JSON Merge Patch, or increment, add, remove and set by path; stdin when none is given")
    .addOption(documentOption())
    .addOption(
      new Option("--type <type>", "which of the two it is (default: what it looks like)").choices(
        Object.keys(patchTypes),
      ),
    )
    .option("--ttl <duration>", "hide the value after this time, such as 30m; none: keep it (default: as it is)")
    .addOption(ifVersionOption())
    .addOption(idempotencyKeyOption("patch"));
  addQuorumOptions(patch, ["r", "w"]).action(
    (bucket: string, key: string, text: string | undefined, options: DataOptions) =>
      onKey(bucket, key, options, (api) => patchValue(cli, api, bucket, { key, sort: options.sort }, text, options)),
  );

  const get = addClientCommand(program, "get", "read a value: its exact bytes; exits 4 when siblings stand there")
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .option("--local", "what this node alone holds: no quorum, no repair")
    .option("--merge", "merge siblings three ways, without writing; exits 4 only when paths stay open")
    .addOption(
      new Option(
        "--document",
        "what kv.documents reads: the merge, with the newest candidate at each question; names them, and exits 0",
      ).conflicts(["merge", "sibling"]),
    )
    .addOption(
      new Option(
        "--sibling <version>",
        "the bytes of one sibling alone: its dot, or its number as get lists them now",
      ).conflicts(["json", "merge"]),
    )
    .addOption(
      new Option("--only-context", "print the context for a write that follows, and no value").conflicts([
        "json",
        "sibling",
      ]),
    )
    .addOption(
      new Option(
        "--only-version",
        "in a consistent bucket: print the version for --if-version, and no value",
      ).conflicts(["json", "sibling", "onlyContext"]),
    )
    .option("--raw", "write the value's bytes also to a terminal, which may act on them");
  addQuorumOptions(get, ["r"]).action((bucket: string, key: string, options: DataOptions) =>
    onKey(bucket, key, options.local === true ? ofOneNode(cli, options) : options, (api) =>
      getValue(cli, api, bucket, { key, sort: options.sort }, options),
    ),
  );

  const remove = addClientCommand(
    program,
    "delete",
    "delete a key: the versions that a quorum sees now, or with --context those of an earlier read; a concurrent write stays",
  )
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .option("--context <context>", "of the read that this delete follows")
    .addOption(ifVersionOption())
    .addOption(idempotencyKeyOption("delete"));
  addQuorumOptions(remove, ["w"]).action((bucket: string, key: string, options: DataOptions) =>
    onKey(bucket, key, options, async (api) => {
      // Only to say it: the answer to a DELETE does not tell.
      const { json = false, sort, context, ifVersion } = options;
      const isThere =
        json || (context ?? ifVersion) !== undefined || (await api.exists(bucket, { key, sort }, options.timeout));
      const stored = await written(options, ifVersion !== undefined, (each) =>
        api.delete(bucket, { key, sort }, { ...each, context }),
      );
      await told(cli, options, isThere ? "deleted" : "nothing stood there", stored, 0);
      if (!isThere && sort === undefined && (await api.isOrdered(bucket)))
        cli.say("the bucket is ordered, and the key's items stay: --sort names one");
      return isThere ? undefined : "missed";
    }),
  );
}

/** `needsKey`: the same command could not simply run again, because it would increment twice, or fail for its own first attempt. */
function written<T>(options: DataOptions, needsKey: boolean, send: (each: WriteOptions) => Promise<T>): Promise<T> {
  const each = { ...quorumOf(options), ifVersion: options.ifVersion, ttl: options.ttl, document: options.document };
  if (!needsKey && options.idempotencyKey === undefined) return send(each);
  return withOwnKey(options, (named) => send({ ...each, ...named }));
}

/** Sends a write that must not take effect twice. If its outcome is unknown, the error tells the idempotency key with which to repeat it. */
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
    // No retry can settle that one.
    if (error.problem.type === "urn:kvorum:outcome-unknown") throw error;
    const advice = `; run the command again with --idempotency-key ${quoted(idempotencyKey)}`;
    const detail = error.problem.detail.replace(/(; run the command again)?$/, () => advice);
    throw new CliError(error.exit, { ...error.problem, detail, idempotencyKey });
  }
}

/**
 * Reports a write: as JSON on stdout with `--json`, otherwise in words on stderr. It also says if other versions remain: those that clients wrote who did
 * not know of this write. `own`: the number of versions that this write left on purpose.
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
  if (options.type === undefined && replacesWhole(body.toString())) {
    const { merged, siblings } = (await api.envelope(bucket, key, { ...quorumOf(options), document: true })).envelope;
    const old = merged === undefined ? siblings.at(-1)?.value : printJson(merged);
    const problem = replacementProblem(body.toString(), old);
    if (problem !== undefined) throw usageError(problem);
  }
  const contentType = options.type === undefined ? patchTypeFor(body.toString()) : patchTypes[options.type];
  const {
    value,
    version,
    questions = 0,
  } = await written(options, true, (each) => api.patch(bucket, key, body, { ...each, contentType })).catch(
    (error: unknown) => {
      if (!(error instanceof CliError) || error.exit !== exitCodes.siblings) throw error;
      throw new CliError(error.exit, {
        ...error.problem,
        detail: `${error.message}; --document patches JSON beside its questions`,
      });
    },
  );
  await printValue(cli, value.at(-1) === 0x0a ? value : Buffer.concat([value, Buffer.from("\n")]), options);
  if (version !== undefined) cli.say(cli.colours.dim(`version ${version}`));
  await tellQuestions(cli, api, { bucket, ...key }, questions, options);
}
