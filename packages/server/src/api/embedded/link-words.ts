/**
 * Rewords the advice in errors about links, which names `kvorum` commands, so that it names the methods of an embedded
 * node. The commands might be of no use, because an embedded node need not open a port at which they could reach it.
 */

const COMMAND = /`kvorum link (add|list|wait|resync|remove)\b([^`]*)`/g;

/**
 * Replaces the `kvorum` commands and flags that an error's `text` advises by the methods and options of an embedded
 * node. `kvorum link invite` stays, because it is the other site that runs it.
 */
export function inCalls(text: string): string {
  return text
    .replaceAll(COMMAND, (_, verb: string, rest: string) => callOf(verb, rest.split(" ").filter(Boolean)))
    .replaceAll(/\bremove th(?:e|at) link\b(?! \()/g, "$& (`kv.links.remove`)")
    .replaceAll(/`kvorum bucket (\S+) --conflicts lww`/g, '`kv.configure("$1", { conflicts: "lww" })`')
    .replaceAll(/`kvorum bucket (\S+) --delete`/g, '`kv.deleteBucket("$1")`')
    .replaceAll(/(?<= )(?<!`kvorum [^`]*)--(merge|insecure)(?![\w-])/g, "`$1: true`")
    .replaceAll(/(?<= )--ca(?![\w-])/g, "the option `ca`");
}

function callOf(verb: string, words: readonly string[]): string {
  const given = words.findLast((word) => word !== "--merge");
  const name = given === undefined || given === "NAME" ? "name" : JSON.stringify(given);
  const merging = words.includes("--merge") ? `\`kv.links.resync(${name}, { merge: true })\`` : undefined;
  if (verb === "add") return merging === undefined ? "`open({ links })`" : `After \`open({ links })\`, ${merging}`;
  return merging ?? `\`kv.links.${verb}(${verb === "list" ? "" : name})\``;
}
