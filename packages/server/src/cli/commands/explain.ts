/** `explain`: shows the state of a key on each replica, whether they agree, and what a repair would do. */
import type { Explanation, ReplicaView } from "@kvorum/core";
import type { Command } from "commander";
import { addClientCommand, sortOption, type Cli, type KeyOptions } from "../cli.js";
import { formatTime, plural, printable } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { readingBucket } from "../buckets/unknown-bucket.js";

/**
 * How many characters `kvorum explain` shows of a digest, the hash of a replica's state of the key: enough to see which
 * replicas differ. `--json` has the whole digest.
 */
const DIGEST_LETTERS = 8;

export function addExplainCommand(program: Command, cli: Cli): void {
  addClientCommand(
    program,
    "explain",
    "show what each replica stores for a key, where they differ, and what a repair would do",
  )
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .action((bucket: string, key: string, options: KeyOptions) =>
      readingBucket(cli, options, bucket, async (api) => {
        await refuseTable(api, bucket);
        const explanation = await api.explain(bucket, { key, sort: options.sort });
        if (options.json === true) return await cli.printJson(explanation);
        const { partition, coordinator, preferenceList } = explanation;
        const list = preferenceList.map(printable).join(" ");
        await cli.print(
          `partition ${partition}, preference list ${list}, coordinator ${printable(coordinator)}\n\n` +
            columns(cli.colours, ["node", "role", "status", "reply", "digest", "versions"], rowsOf(explanation)) +
            `\n${findings(explanation).map(printable).join("\n")}\n`,
        );
      }),
    );
}

function rowsOf({ replicas }: Explanation): string[][] {
  return replicas.map((replica) => [
    printable(replica.node),
    replica.role,
    replica.status,
    replica.reply,
    replica.digest?.slice(0, DIGEST_LETTERS) ?? "-",
    versionsOf(replica),
  ]);
}

export function versionsOf({ siblings, register }: ReplicaView): string {
  const versions = siblings
    .map(
      ({ dot, timestamp, deleted }) =>
        `${printable(register?.version ?? dot)}${deleted ? " deleted" : ""} ${formatTime(timestamp)}`,
    )
    .join("\n");
  if (register === undefined) return versions || "-";
  return `${versions || "no value"} (${register.voted ? "vote" : "copy"}${register.intent ? ", claimed by a transaction" : ""})`;
}

/**
 * What `kvorum explain` concludes from the replicas' states of a key, as sentences, the most important one first. A
 * version that a replica lacks is not reported as lost, because that replica may have replaced it by a later write:
 * only a merge of the states shows that.
 */
export function findings(explanation: Explanation): readonly string[] {
  return [...missingMajority(explanation), ...comparison(explanation)];
}

function hasAnswered({ reply }: ReplicaView): boolean {
  return reply === "ok" || reply === "not-found";
}

function missingMajority({ replicas }: Explanation): string[] {
  const isConsistent = replicas.some(({ register }) => register !== undefined);
  if (!isConsistent || replicas.filter(hasAnswered).length > replicas.length / 2) return [];
  return [
    "A strongly consistent key needs a majority of its replicas, and too few are available. Reads and writes " +
      "fail, and the missing replicas may have a later version.",
  ];
}

function comparison({ replicas, agree: ownersAgree }: Explanation): readonly string[] {
  const answered = replicas.filter(hasAnswered);
  const silent = replicas.filter(({ reply }) => reply === "timeout" || reply === "error").map(silence);
  if (answered.length === 0) return ["No replica responded, so nothing is known about this key.", ...silent];
  // `ownersAgree` is true only if all owners have responded with the same state. To tell whether the replicas that have
  // responded agree although another is silent, compare their digests too.
  const agree = ownersAgree || new Set(answered.map(({ digest }) => digest)).size === 1;
  if (agree && answered.every(({ reply }) => reply === "not-found")) {
    return ["None of the replicas that responded has this key.", ...silent];
  }
  if (agree) return [`${plural(answered.length, "replica")} responded, and all agree: nothing to repair.`, ...silent];
  const highest = answered
    .flatMap(({ register }) => register?.ballot ?? [])
    .sort()
    .at(-1);
  if (highest !== undefined) {
    const ahead = answered.filter(({ register }) => register?.ballot === highest).map(({ node }) => node);
    return [
      `The latest state is on ${ahead.join(", ")}, and repair copies it to the others. A read shows only a state for which a majority has voted.`,
      ...silent,
    ];
  }
  const holders = new Map<string, string[]>();
  for (const { node, siblings } of answered) {
    for (const { dot } of siblings) holders.getOrInsert(dot, []).push(node);
  }
  const differences = answered.flatMap((replica) => difference(replica, holders));
  return [
    "The replicas disagree. Repair merges their states, and gives the result to each that differs from it:",
    ...(differences.length > 0 ? differences : ["they hold the same versions with different histories."]),
    ...silent,
  ];
}

function difference({ node, reply, siblings }: ReplicaView, holders: ReadonlyMap<string, readonly string[]>): string[] {
  const held = new Set(siblings.map(({ dot }) => dot));
  const missing = [...holders].filter(([dot]) => !held.has(dot));
  if (missing.length === 0) return [];
  const named = missing.map(([dot, nodes]) => `${dot} (held by ${nodes.join(", ")})`).join(", ");
  if (reply === "not-found") return [`- ${node} holds nothing; it would get ${named}.`];
  const those = missing.length === 1 ? "it" : "each of them";
  return [`- ${node} does not hold ${named}; the merge keeps ${those}, unless ${node} has replaced it already.`];
}

function silence({ node, reply, status }: ReplicaView): string {
  const why =
    reply === "timeout"
      ? "did not respond in time: its copy is unknown, and will be repaired when it responds again"
      : "does not count until it is repaired: it is still catching up, or cannot read its copy";
  return `- ${node} (${status}) ${why}.`;
}
