/**
 * Creates the identity and the first metadata records of an empty data directory. A node that bootstraps a cluster
 * generates them, and a node that joins one takes them from the seed's `welcome` message.
 */
import { MalformedError } from "../../base/bytes.js";
import { stampAt } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import type { MetaWrite } from "../../ports/storage.js";
import { assignmentProblem } from "../../ring/assignment-check.js";
import { decodeAssignments } from "../../ring/assignment-codec.js";
import { STABLE, type Assignment, type PartitionAssignment } from "../../ring/assignment.js";
import { membershipEventId, WEIGHT_DEFAULT, type MembershipEvent } from "../../ring/membership-log.js";
import { isRingConfig, PARTITIONS_DEFAULT, REPLICAS_DEFAULT } from "../../ring/ring.js";
import type { Welcome } from "../../wire/messages.js";
import { encodeIdentity, joiningMetaName, type Identity } from "../api/identity.js";
import { AssignmentTable } from "../membership/placement/assignment-table.js";
import { wallMsOf } from "../membership/clock/cluster-clock.js";
import { decodeSnapshots, FactStore } from "../membership/facts/fact-store.js";
import { allProtocol3Key, encodeMemberFact, factProblem, memberPrefix, YES } from "../membership/facts/facts.js";
import { oldClusterRefusal } from "../membership/members/too-old.js";
import { SyncedPartitions } from "../rebalancing/synced-partitions.js";
import type { OwnCredentials } from "./own-credentials.js";
import { StartFailure } from "./start-failure.js";
import type { StartOptions } from "./start-options.js";

const SECRET_BYTES = 32;
const JOINED: MetaWrite = { name: joiningMetaName, value: undefined };

/**
 * This node's identity, and the metadata records that it must store before it takes part in the cluster. `firstRecords`
 * is empty for a data directory that was used before.
 */
export interface Identified {
  readonly identity: Identity;
  readonly firstRecords: readonly MetaWrite[];
  readonly memberKey?: Uint8Array | undefined;
}

/**
 * Generates the identity and first records of a node that bootstraps a new cluster. It is the only member, and owns
 * every partition.
 */
export function asFounder(
  options: StartOptions,
  instance: number,
  credentials: OwnCredentials,
): Identified | StartFailure {
  const { primitives, entropy, name, settings, clock, log } = options;
  const { partitions = PARTITIONS_DEFAULT, replicas = REPLICAS_DEFAULT } = options;
  const clusterId = new DataView(entropy(8).buffer).getBigUint64(0) | 1n;
  const identity: Identity = { clusterId, secret: entropy(SECRET_BYTES), name, instance, partitions, replicas };
  const stamp = stampAt(wallMsOf(clock));
  const { zone, weight = WEIGHT_DEFAULT } = settings;
  const event: MembershipEvent = { kind: "joined", stamp, by: instance, name, instance, zone, weight };
  const key = memberPrefix + membershipEventId(event);
  const value = encodeMemberFact(primitives, event);
  const problem = factProblem(primitives, key, value);
  if (problem !== undefined) return new StartFailure("config", problem);
  const facts = [FactStore.ownMeta(primitives, key, value), FactStore.ownMeta(primitives, allProtocol3Key, YES)];
  const all = new Set(Array.from({ length: partitions }, (_, partition) => partition));
  const assignment: Assignment = { epoch: 1, from: [], to: [name], phase: STABLE };
  const owners = AssignmentTable.firstMeta(
    primitives,
    [...all].map((partition) => ({ partition, assignment })),
  );
  const whole = new SyncedPartitions(all).encode(primitives, partitions);
  log("info", "bootstrapping a cluster", { partitions, replicas });
  const firstRecords = [encodeIdentity(primitives, identity), JOINED, ...facts, whole, ...owners];
  return { identity, firstRecords, memberKey: credentials.draw(entropy) };
}

/**
 * Builds the identity and first records of a node that has joined a cluster. It begins with what the seed sent: the
 * cluster's metadata, and the owners of each partition.
 */
export function asJoiner(options: StartOptions, instance: number, welcome: Welcome): Identified | StartFailure {
  const { primitives, name } = options;
  const { clusterId, secret, partitions, replicas, memberKey } = welcome;
  const identity: Identity = { clusterId, secret, name, instance, partitions, replicas };
  try {
    if (!isRingConfig(identity)) throw new MalformedError(`${partitions} partitions with ${replicas} replicas`);
    const known = decodeSnapshots(primitives, welcome.gossip);
    const origins = known.map((snapshot) => FactStore.originMeta(primitives, snapshot));
    const records = decodeAssignments(primitives.text, welcome.owners);
    const problem = welcomeProblem(welcome, records);
    if (problem !== undefined) throw new MalformedError(problem);
    const refusal = oldClusterRefusal(primitives, known, records);
    if (refusal !== undefined) return new StartFailure("config", refusal);
    const owners = AssignmentTable.firstMeta(primitives, records);
    warnOfFoundingSettings(options, identity);
    return { identity, firstRecords: [encodeIdentity(primitives, identity), JOINED, ...origins, ...owners], memberKey };
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error;
    return new StartFailure("config", `the seed's welcome can't be read: ${error.message}; is it of another version?`);
  }
}

function welcomeProblem({ partitions, replicas }: Welcome, placed: readonly PartitionAssignment[]): string | undefined {
  if (partitions < 1 || partitions > limits.partitionsMax) return `a ring of ${partitions} partitions`;
  if (replicas < 1 || replicas > limits.ownersMax) return `${replicas} replicas of each key`;
  return placed.map((each) => assignmentProblem(each, partitions)).find((problem) => problem !== undefined);
}

function warnOfFoundingSettings(options: StartOptions, identity: Identity): void {
  for (const setting of ["partitions", "replicas"] as const) {
    const given = options[setting];
    if (given === undefined || given === identity[setting]) continue;
    const event = `--${setting} is ignored: it applies only to a new cluster; leave it out, or the next start will fail`;
    options.log("warn", event, { [setting]: identity[setting], given });
  }
}
