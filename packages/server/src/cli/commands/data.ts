/** `put`, `patch`, `get`, `delete`: one key. Values pass through unchanged on stdin and stdout; messages go to stderr. */
import { isUtf8 } from "node:buffer";
import { randomUUID } from "node:crypto";
import { KVORUM_PATCH_TYPE, MERGE_PATCH_TYPE, patchTypeFor, quoted } from "@kvorum/core/checks";
import { Option, type Command } from "commander";
import { envelopeOf, contextHeader } from "../api.js";
import type { Envelope, KvorumApi, QuorumOptions, ReadOptions, Stored } from "../api.js";
import { addClientCommand, addQuorumOptions, ofOneNode, type Cli, type ClientOptions } from "../cli.js";
import { CliError, exitCodes, notFoundError, usageError, type ExitCode } from "../exit.js";
import type { HttpReply } from "../http-client.js";
import { readAll } from "../io.js";
import { formatBytes, plural, printable, printableLines } from "../output.js";
import { resolveCommand } from "../resolve-command.js";

interface DataOptions extends ClientOptions {
  readonly r?: string;
  readonly w?: string;
  readonly strict?: boolean;
  readonly context?: string;
  readonly blind?: boolean;
  readonly contentType?: string;
  readonly ifAbsent?: boolean;
  readonly ttl?: string;
  readonly local?: boolean;
  readonly sibling?: string;
  readonly raw?: boolean;
  readonly merge?: boolean;
  readonly onlyContext?: boolean;
  readonly type?: keyof typeof patchTypes;
  readonly idempotencyKey?: string;
}

const patchTypes = { merge: MERGE_PATCH_TYPE, kvorum: KVORUM_PATCH_TYPE };

export function addDataCommands(program: Command, cli: Cli): void {
  const put = addClientCommand(
    program,
    "put",
    "write a value in the place of what a quorum sees now; stdin is the value when none is given",
  )
    .argument("<bucket>")
    .argument("<key>")
    .argument("[value]", "after -- when it begins with a dash")
    .option("--context <context>", "of the read that this write follows: it replaces what that read saw")
    .addOption(
      new Option("--blind", "replace nothing: existing values remain as siblings").conflicts(["context", "ifAbsent"]),
    )
    .option("--content-type <type>", "stored with the value (default: JSON, text or bytes, whichever it is)")
    .option(
      "--ttl <duration>",
      "hide the value after this time, such as 30m; none: keep it, even if its bucket has a ttl",
    )
    .option("--if-absent", "only if a quorum sees no value");
  addQuorumOptions(put, ["w"]).action((bucket: string, key: string, value: string | undefined, options: DataOptions) =>
    cli.client(options, (api) => putValue(cli, api, bucket, key, value, options)),
  );

  const patch = addClientCommand(
    program,
    "patch",
    "change a part of a JSON value, and print the new one; exits 4 when its siblings cannot be merged",
  )
    .argument("<bucket>")
    .argument("<key>")
    .argument("[patch]", "a JSON Merge Patch, or increment, add and remove by path; stdin when none is given")
    .addOption(
      new Option("--type <type>", "which of the two it is (default: what it looks like)").choices(
        Object.keys(patchTypes),
      ),
    )
    .option("--ttl <duration>", "hide the value after this time, such as 30m; none: keep it (default: as it is)")
    .option("--idempotency-key <key>", "names this patch: with the same key it takes effect once");
  addQuorumOptions(patch, ["r", "w"]).action(
    (bucket: string, key: string, text: string | undefined, options: DataOptions) =>
      cli.client(options, (api) => patchValue(cli, api, bucket, key, text, options)),
  );

  const get = addClientCommand(program, "get", "read a value: its exact bytes; exits 4 when siblings stand there")
    .argument("<bucket>")
    .argument("<key>")
    .option("--local", "what this node alone holds: no quorum, no repair")
    .option("--merge", "merge siblings three ways, without writing; exits 4 only when paths stay open")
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
    .option("--raw", "write the value's bytes also to a terminal, which may act on them");
  addQuorumOptions(get, ["r"]).action((bucket: string, key: string, options: DataOptions) =>
    cli.client(options.local === true ? ofOneNode(cli, options) : options, (api) =>
      getValue(cli, api, bucket, key, options),
    ),
  );

  const remove = addClientCommand(
    program,
    "delete",
    "delete a key: the versions that a quorum sees now, or with --context those of an earlier read; a concurrent write stays",
  )
    .argument("<bucket>")
    .argument("<key>")
    .option("--context <context>", "of the read that this delete follows");
  addQuorumOptions(remove, ["w"]).action((bucket: string, key: string, options: DataOptions) =>
    cli.client(options, async (api) => {
      // Only to say it: the answer to a DELETE does not tell.
      const isThere = options.json === true || options.context !== undefined || (await api.exists(bucket, key));
      const stored = await api.delete(bucket, key, { ...quorumOf(options), context: options.context });
      await told(cli, options, isThere ? "deleted" : "nothing stood there", stored, 0);
    }),
  );
}

function quorumOf({ r, w, strict, timeout }: DataOptions): QuorumOptions {
  return {
    ...(r === undefined ? {} : { r }),
    ...(w === undefined ? {} : { w }),
    ...(strict === undefined ? {} : { strict }),
    ...(timeout === undefined ? {} : { timeoutMs: timeout }),
  };
}

/**
 * Reports a write: as JSON on stdout with `--json`, otherwise in words on stderr. It also says if other versions remain: those that clients wrote who did
 * not know of this write. `own`: the number of versions that this write left on purpose.
 */
export async function told(
  cli: Cli,
  { json }: ClientOptions,
  what: string,
  { context, siblings }: Stored,
  own = 1,
): Promise<void> {
  if (json === true) return await cli.printJson({ context, siblings });
  const others = siblings - own;
  const verb = others === 1 ? "remains" : "remain";
  const beside = others > 0 ? `\n${plural(others, "other version")} ${verb}: ${cli.command("get")} shows all` : "";
  cli.say(`${what}${beside}\ncontext ${context}`);
}

/**
 * The type of a value without one. A JSON object or list is stored as JSON, so that the console can compare and merge its fields. Undefined for bytes, which
 * the server stores as such.
 */
function typeOf(body: Buffer): string | undefined {
  if (!isUtf8(body) || body.includes(0)) return undefined;
  const value = body.toString("utf8");
  if (/^\s*[{[]/.test(value)) {
    try {
      JSON.parse(value);
      return "application/json";
    } catch {
      // It only begins like JSON.
    }
  }
  return "text/plain; charset=utf-8";
}

async function putValue(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: string,
  value: string | undefined,
  options: DataOptions,
): Promise<void> {
  const body = await givenOrRead(cli, value, "value");
  const { ifAbsent, blind = false } = options;
  const { context = blind || ifAbsent === true ? undefined : "current", ttl, contentType = typeOf(body) } = options;
  await told(
    cli,
    options,
    "stored",
    await api.put(bucket, key, body, { ...quorumOf(options), context, ifAbsent, ttl, contentType }),
  );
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
  key: string,
  text: string | undefined,
  options: DataOptions,
): Promise<void> {
  const body = await givenOrRead(cli, text, "patch");
  const contentType = options.type === undefined ? patchTypeFor(body.toString()) : patchTypes[options.type];
  const writing = { ...quorumOf(options), contentType, ttl: options.ttl };
  const { value } = await withOwnKey(options, (named) => api.patch(bucket, key, body, { ...writing, ...named }));
  await printValue(cli, value.at(-1) === 0x0a ? value : Buffer.concat([value, Buffer.from("\n")]), options);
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
    const advice = `; run the command again with --idempotency-key ${quoted(idempotencyKey)}`;
    const detail = error.problem.detail.replace(/(; run the command again)?$/, () => advice);
    throw new CliError(error.exit, { ...error.problem, detail, idempotencyKey });
  }
}

async function getValue(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: string,
  options: DataOptions,
): Promise<ExitCode> {
  const read = { ...quorumOf(options), local: options.local ?? false, merge: options.merge ?? false };
  if (options.onlyContext === true) return await getContext(cli, api, bucket, key, read);
  if (options.json === true) return await getEnvelope(cli, api, bucket, key, read);
  if (options.sibling !== undefined) return await getSibling(cli, api, { bucket, key }, options.sibling, options);
  const reply = await api.get(bucket, key, read);
  if (reply.status === 300) return await showSiblings(cli, envelopeOf(reply), options);
  await printValue(cli, reply.body, options);
  if (cli.io.stdout.isTTY === true) tellOfValue(cli, reply);
  return exitCodes.done;
}

/** A key that was deleted has a context, too. */
async function getContext(cli: Cli, api: KvorumApi, bucket: string, key: string, read: ReadOptions): Promise<ExitCode> {
  const { context } = (await api.envelope(bucket, key, read)).envelope;
  if (context === null) throw notFoundError(bucket, key);
  await cli.print(`${context}\n`);
  return exitCodes.done;
}

/** Writes the bytes as they are, except to a terminal, which a value could otherwise clear or rename. */
async function printValue(cli: Cli, value: Buffer, { raw = false }: DataOptions): Promise<void> {
  if (raw || cli.io.stdout.isTTY !== true) return await cli.print(value);
  if (isUtf8(value)) return await cli.print(printableLines(value.toString("utf8")));
  cli.say(`${formatBytes(value.length)} that are no text: write them to a file with > FILE, or here with --raw`);
}

async function getSibling(
  cli: Cli,
  api: KvorumApi,
  { bucket, key }: { readonly bucket: string; readonly key: string },
  version: string,
  options: DataOptions,
): Promise<ExitCode> {
  const { envelope } = await api.envelope(bucket, key, { ...quorumOf(options), local: options.local ?? false });
  const { siblings } = envelope;
  if (siblings.length === 0) throw notFoundError(bucket, key);
  const sibling = siblings.find(({ dot }, at) => dot === version || String(at + 1) === version);
  if (sibling === undefined) {
    throw usageError(`--sibling ${version}: there ${siblings.length === 1 ? "is 1 value" : `are ${siblings.length}`}`);
  }
  await printValue(cli, Buffer.from(sibling.value, sibling.encoding), options);
  return exitCodes.done;
}

/** Shows a value's details on stderr, and only at a terminal, so that a pipe receives only the value. */
function tellOfValue(cli: Cli, { body, headers }: HttpReply): void {
  if (body.length > 0 && body.at(-1) !== 0x0a) cli.say("");
  cli.say(cli.colours.dim(`context ${headers[contextHeader] ?? "none"}`));
}

async function getEnvelope(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: string,
  read: ReadOptions,
): Promise<ExitCode> {
  const { envelope, reply } = await api.envelope(bucket, key, read);
  if (envelope.siblings.length > 0) {
    await cli.print(`${reply.body.toString("utf8")}\n`);
    const isOpen = envelope.paths === undefined ? envelope.siblings.length > 1 : envelope.paths.length > 0;
    return isOpen ? exitCodes.siblings : exitCodes.done;
  }
  // A 404 answer contains either an empty envelope with a context, or a problem document. `--json` prints the same
  // document for both.
  const detail = `${bucket}/${key} has no value`;
  await cli.printJson({ ...envelope, type: "urn:kvorum:not-found", title: "Not found", status: 404, detail });
  cli.say(`kvorum get: ${detail}`);
  return exitCodes.notFound;
}

const openWords = {
  conflict: "conflict, several versions changed it",
  unknown: "unknown, the versions differ and do not tell which changed it",
};

async function showSiblings(cli: Cli, envelope: Envelope, options: ClientOptions): Promise<ExitCode> {
  const { siblings, context, paths = [] } = envelope;
  const { siblingTables } = await import("../sibling-view.js");
  await cli.print(siblingTables(siblings, cli.width, cli.colours));
  for (const { path, kind } of paths)
    cli.say(`${path === "" ? "the whole value" : printable(path)}: ${openWords[kind]}`);
  cli.say(
    `${plural(siblings.length, "sibling")}, whose writers had not seen each other's value. Choose one of these; later writes stay ` +
      `(--pick N, --value V or --merge):\n${resolveCommand(cli, envelope, "--pick 1", options)}\ncontext ${context ?? "none"}`,
  );
  return exitCodes.siblings;
}
