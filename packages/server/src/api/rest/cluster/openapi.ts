/** The operations on the cluster and its members, as OpenAPI describes them. */
import * as parameters from "../openapi/parameters.js";
import { json, oneOf, problems, type OperationDescription } from "../openapi/responses.js";

export const clusterOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/cluster",
    operationId: "getCluster",
    tags: ["cluster"],
    summary: "List the cluster's members, as this node sees them",
    responses: { "200": json("Cluster", "The cluster"), ...problems("bad-parameter") },
  },
  {
    method: "get",
    path: "/v1/ring",
    operationId: "getRing",
    tags: ["cluster"],
    summary: "Get the replicas of every partition, or of one key if you give a bucket and a key",
    parameters: [parameters.bucketInQuery, parameters.keyInQuery, parameters.sort],
    responses: {
      "200": { description: "The ring, or the key's replicas", content: oneOf("Ring", "Place") },
      ...problems("bad-parameter"),
    },
  },
  {
    method: "get",
    path: "/v1/cluster/plan",
    operationId: "planChange",
    tags: ["cluster"],
    summary: "Preview how much data a membership change would move, without applying it",
    parameters: [parameters.change, parameters.memberInQuery, parameters.zone, parameters.weight],
    responses: {
      "200": json("Change", "The data that would move"),
      ...problems("bad-parameter", "not-found", "stopping", "storage-failed"),
    },
  },
  {
    method: "post",
    path: "/v1/cluster/members/{name}/leave",
    operationId: "leave",
    tags: ["cluster"],
    summary: "Decommission a node: move its data to the other nodes, then stop its process",
    parameters: [parameters.memberInPath],
    responses: {
      "202": json("Change", "The node is leaving"),
      ...problems("bad-parameter", "not-found", "quorum-not-met", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "delete",
    path: "/v1/cluster/members/{name}/leave",
    operationId: "cancelLeave",
    tags: ["cluster"],
    summary: "Cancel a leave: the node stays, and gets its partitions back",
    parameters: [parameters.memberInPath],
    responses: {
      "202": json("Stay", "The node stays in the cluster"),
      ...problems("bad-parameter", "not-found", "quorum-not-met", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "delete",
    path: "/v1/cluster/members/{name}",
    operationId: "removeMember",
    tags: ["cluster"],
    summary: "Remove a node that is down; its data is copied from the other replicas",
    parameters: [parameters.memberInPath, parameters.force, parameters.loseWrites],
    responses: {
      "202": json("Removal", "The node is no longer a member"),
      ...problems(
        "bad-parameter",
        "not-found",
        "member-alive",
        "majority-lost",
        "quorum-not-met",
        "overloaded",
        "stopping",
        "storage-failed",
      ),
    },
  },
  {
    method: "get",
    path: "/v1/digests",
    operationId: "getDigests",
    tags: ["cluster"],
    summary: "Get the root of this node's Merkle tree for each partition that it stores",
    responses: { "200": json("Digests", "The roots"), ...problems("bad-parameter") },
  },
  {
    method: "get",
    path: "/v1/risk",
    operationId: "getRisk",
    tags: ["cluster"],
    summary: "Report data that is currently at risk, according to the reachable nodes",
    parameters: [parameters.timeout],
    responses: {
      "200": json("Risk", "The report, which is a single line if nothing is at risk"),
      ...problems("bad-parameter", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "get",
    path: "/v1/jobs",
    operationId: "getJobs",
    tags: ["cluster"],
    summary: "Show what each node's background jobs are waiting for, and why they last failed",
    parameters: [parameters.timeout],
    responses: { "200": json("Jobs", "The jobs, by node"), ...problems("bad-parameter", "stopping") },
  },
  {
    method: "get",
    path: "/v1/repair",
    operationId: "getRepair",
    tags: ["cluster"],
    summary: "Get the progress of anti-entropy across all reachable nodes",
    responses: {
      "200": json("Repair", "The progress counters"),
      ...problems("bad-parameter", "stopping", "storage-failed"),
    },
  },
  {
    method: "post",
    path: "/v1/repair",
    operationId: "startRepair",
    tags: ["cluster"],
    summary: "Run anti-entropy now: every node compares its replicas with the others and repairs any differences",
    responses: {
      "202": json("Repair", "All reachable nodes have started the repair"),
      ...problems("bad-parameter", "overloaded", "stopping", "storage-failed"),
    },
  },
];
