/** What `get` prints: a value's bytes, its siblings, or the causal context or version for a later write. */
import type { ItemKey } from "@kvorum/client";
import { shownNames } from "@kvorum/core/checks";
import { isUtf8 } from "node:buffer";
import { contextHeader, questionsOf, versionOf } from "../../rest-client/replies.js";
import { envelopeOf, type Envelope } from "../../rest-client/envelope.js";
import type { KvorumApi } from "../../rest-client/api.js";
import type { QuorumOptions, ReadOptions } from "../../rest-client/request-options.js";
import type { Cli, ClientOptions, KeyOptions } from "../cli.js";
import {
  documentText,
  pathName,
  peekDocument,
  questionLines,
  shortened,
  tellQuestions,
} from "../conflicts/documents.js";
import { exitCodes, notFoundError, usageError, type ExitCode } from "../../terminal/exit.js";
import type { HttpReply } from "../../rest-client/messages.js";
import { formatBytes, plural, printable, printableLines } from "../../terminal/output.js";
import { keyCommand, resolveCommand } from "../conflicts/resolve-command.js";

export interface GetOptions extends KeyOptions {
  readonly r?: string;
  readonly w?: string;
  readonly strict?: boolean;
  readonly local?: boolean;
  readonly sibling?: string;
  readonly raw?: boolean;
  readonly merge?: boolean;
  readonly document?: boolean;
  readonly onlyContext?: boolean;
  readonly onlyVersion?: boolean;
}

export function quorumOf({ r, w, strict, timeout }: GetOptions): QuorumOptions {
  return {
    ...(r === undefined ? {} : { r }),
    ...(w === undefined ? {} : { w }),
    ...(strict === undefined ? {} : { strict }),
    ...(timeout === undefined ? {} : { timeoutMs: timeout }),
  };
}

export async function getValue(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: ItemKey,
  options: GetOptions,
): Promise<ExitCode> {
  const read = {
    ...quorumOf(options),
    local: options.local ?? false,
    merge: options.merge ?? false,
    document: options.document,
  };
  if (options.onlyContext === true) return await getContext(cli, api, bucket, key, read);
  if (options.onlyVersion === true) return await getVersion(cli, api, bucket, key, read);
  if (options.json === true) return await getEnvelope(cli, api, bucket, key, read);
  if (options.sibling !== undefined) return await getSibling(cli, api, { bucket, key }, options.sibling, options);
  const reply = await api.get(bucket, key, read);
  const name = { bucket, ...key };
  if (reply.status === 300) {
    const document = read.merge || read.document === true ? undefined : await peekDocument(api, name, read);
    return await showSiblings(cli, envelopeOf(reply), document, options);
  }
  await printValue(cli, reply.body, options);
  tellOfValue(cli, reply);
  await tellQuestions(cli, api, name, questionsOf(reply) ?? 0, options);
  return exitCodes.done;
}

/**
 * `get --only-context`: prints a key's causal context, for a later write. A quorum read returns a context even for a
 * missing key. A read with `--local` does not, so a missing key is then reported as not found. A strongly consistent
 * bucket has no contexts at all, and is refused.
 */
async function getContext(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: ItemKey,
  read: ReadOptions,
): Promise<ExitCode> {
  // Read the key as a document, because the node then prefixes the context with a random id of this read. A later write
  // of a document uses that id as its idempotency key, so that it applies only once if it is resent. Other writes
  // accept such a context too.
  const { context, version } = (await api.envelope(bucket, key, { ...read, document: true })).envelope;
  if (version !== undefined)
    throw usageError(`the bucket ${bucket} is consistent, and has no contexts: use --only-version`);
  if (context === null) throw notFoundError({ bucket, ...key });
  await cli.print(`${context}\n`);
  return exitCodes.done;
}

async function getVersion(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: ItemKey,
  read: ReadOptions,
): Promise<ExitCode> {
  const { siblings, version } = (await api.envelope(bucket, key, read)).envelope;
  if (siblings.length === 0) throw notFoundError({ bucket, ...key });
  if (version === undefined)
    throw usageError(
      `the bucket ${bucket} is eventually consistent (available), and has no versions: use --only-context`,
    );
  await cli.print(`${version}\n`);
  return exitCodes.done;
}

/**
 * Prints a value's bytes unchanged, unless stdout is a terminal. At a terminal, control characters are escaped, because
 * they could clear the screen or change its title, and binary data is not printed at all. `--raw` turns both off.
 */
export async function printValue(cli: Cli, value: Buffer, { raw = false }: GetOptions): Promise<void> {
  if (raw || cli.io.stdout.isTTY !== true) return await cli.print(value);
  if (isUtf8(value)) return await cli.print(printableLines(value.toString("utf8")));
  cli.say(`${formatBytes(value.length)} of binary data: write it to a file with > FILE, or print it with --raw`);
}

async function getSibling(
  cli: Cli,
  api: KvorumApi,
  { bucket, key }: { readonly bucket: string; readonly key: ItemKey },
  version: string,
  options: GetOptions,
): Promise<ExitCode> {
  const { envelope } = await api.envelope(bucket, key, { ...quorumOf(options), local: options.local ?? false });
  const { siblings } = envelope;
  if (siblings.length === 0) throw notFoundError({ bucket, ...key });
  const sibling = siblings.find(({ dot }, at) => dot === version || String(at + 1) === version);
  if (sibling === undefined) {
    throw usageError(`--sibling ${version}: there ${siblings.length === 1 ? "is 1 value" : `are ${siblings.length}`}`);
  }
  await printValue(cli, Buffer.from(sibling.value, sibling.encoding), options);
  return exitCodes.done;
}

/**
 * Prints on stderr what a later write needs in order to replace the value: its version in a strongly consistent bucket,
 * and otherwise its causal context. A context is long, so it is printed only at a terminal.
 */
function tellOfValue(cli: Cli, reply: HttpReply): void {
  const { body, headers } = reply;
  const version = versionOf(reply);
  const isTerminal = cli.io.stdout.isTTY === true;
  if (isTerminal && body.length > 0 && body.at(-1) !== 0x0a) cli.say("");
  if (version !== undefined) cli.say(cli.colours.dim(`version ${version}`));
  else if (isTerminal) cli.say(cli.colours.dim(`context ${headers[contextHeader] ?? "none"}`));
}

async function getEnvelope(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  key: ItemKey,
  read: ReadOptions,
): Promise<ExitCode> {
  const { envelope, reply } = await api.envelope(bucket, key, read);
  if (envelope.siblings.length > 0) {
    await cli.print(`${reply.body.toString("utf8")}\n`);
    const isOpen = envelope.paths === undefined ? envelope.siblings.length > 1 : envelope.paths.length > 0;
    const isDocument = read.document === true && envelope.unmerged === undefined;
    return isOpen && !isDocument ? exitCodes.siblings : exitCodes.done;
  }
  // The key has no value. `--json` then prints one document that is both the node's response and a problem document of
  // the type `not-found`. So a script gets the causal context for a later write, and the form that all errors have.
  const detail = `${shownNames({ bucket, ...key })} has no value`;
  await cli.printJson({ ...envelope, type: "urn:kvorum:not-found", title: "Not found", status: 404, detail });
  cli.say(`kvorum get: ${detail}`);
  return exitCodes.notFound;
}

const openWords = {
  conflict: "conflict, several versions changed it",
  unknown: "unknown, the versions differ and do not record which one changed it",
};

async function showSiblings(
  cli: Cli,
  envelope: Envelope,
  document: Envelope | undefined,
  options: ClientOptions,
): Promise<ExitCode> {
  const { siblings, context, paths = [] } = envelope;
  const { siblingTables } = await import("../conflicts/sibling-view.js");
  await cli.print(siblingTables(siblings, cli.width, cli.colours));
  for (const open of paths) cli.say(`${pathName(open)}: ${openWords[open.kind]}`);
  const text = document && documentText(document);
  if (text !== undefined) {
    cli.say(`Applications that read documents, and --document, get:\n  ${shortened(printable(text), 3 * cli.width)}`);
    for (const line of questionLines(document)) cli.say(line);
  }
  const advice = adviceFor(cli, envelope, document ?? envelope, options);
  cli.say(`${plural(siblings.length, "sibling")}, written concurrently. ${advice}\ncontext ${context ?? "none"}`);
  return exitCodes.siblings;
}

/**
 * Suggests the `resolve` command that discards the least. Picking one whole version discards the other versions'
 * changes at all paths. So that is suggested only if the node has sent no merged value, or if the versions conflict as
 * a whole.
 */
function adviceFor(
  cli: Cli,
  shown: Envelope,
  { merged, unmerged, paths = [] }: Envelope,
  options: ClientOptions,
): string {
  if (merged === undefined || unmerged !== undefined || paths.some(({ path }) => path === ""))
    return `Choose one of these; later writes stay (--pick N, --value V or --merge):\n${resolveCommand(cli, shown, "--pick 1", options)}`;
  if (paths.length === 0)
    return `They merge without a conflict. To store the merge:\n${resolveCommand(cli, shown, "--merge", options)}`;
  return `This asks about each conflict, and keeps all other changes (in a script, add --merge --prefer newest):\n${keyCommand(cli, "resolve", shown, [], options)}`;
}
