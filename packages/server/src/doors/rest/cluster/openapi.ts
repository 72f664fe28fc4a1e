/** The operations on the cluster and its members, as OpenAPI describes them. */
import * as parameters from "../openapi/parameters.js";
import { json, oneOf, problems, type OperationDescription } from "../openapi/responses.js";

export const clusterOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/cluster",
    operationId: "getCluster",
    tags: ["cluster"],
    summary: "The members, as this node sees them",
    responses: { "200": json("Cluster", "The cluster"), ...problems("bad-parameter") },
  },
  {
    method: "get",
    path: "/v1/ring",
    operationId: "getRing",
    tags: ["cluster"],
    summary: "The owners of every partition; with a bucket and a key, the place of that key",
    parameters: [parameters.bucketInQuery, parameters.keyInQuery, parameters.sort],
    responses: {
      "200": { description: "The ring, or a place", content: oneOf("Ring", "Place") },
      ...problems("bad-parameter"),
    },
  },
  {
    method: "get",
    path: "/v1/cluster/plan",
    operationId: "planChange",
    tags: ["cluster"],
    summary: "What a change of the membership would move; nothing is changed",
    parameters: [parameters.change, parameters.memberInQuery, parameters.zone, parameters.weight],
    responses: {
      "200": json("Change", "What would move"),
      ...problems("bad-parameter", "not-found", "stopping", "storage-failed"),
    },
  },
  {
    method: "post",
    path: "/v1/cluster/members/{name}/leave",
    operationId: "leave",
    tags: ["cluster"],
    summary: "Let a member leave: what it holds is moved first, then its process ends",
    parameters: [parameters.memberInPath],
    responses: {
      "202": json("Change", "It is leaving"),
      ...problems("bad-parameter", "not-found", "quorum-not-met", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "delete",
    path: "/v1/cluster/members/{name}/leave",
    operationId: "cancelLeave",
    tags: ["cluster"],
    summary: "Take a leave back: the member stays, and gets its partitions again",
    parameters: [parameters.memberInPath],
    responses: {
      "202": json("Stay", "It stays"),
      ...problems("bad-parameter", "not-found", "quorum-not-met", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "delete",
    path: "/v1/cluster/members/{name}",
    operationId: "removeMember",
    tags: ["cluster"],
    summary: "Remove a member that is down; what it held is copied from the other replicas",
    parameters: [parameters.memberInPath, parameters.force, parameters.loseWrites],
    responses: {
      "202": json("Removal", "It is no member any more"),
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
    summary: "The root of this node's hash tree for each partition that it holds",
    responses: { "200": json("Digests", "The roots"), ...problems("bad-parameter") },
  },
  {
    method: "get",
    path: "/v1/risk",
    operationId: "getRisk",
    tags: ["cluster"],
    summary: "What could be lost right now, as far as the members that can be reached say",
    parameters: [parameters.timeout],
    responses: {
      "200": json("Risk", "One line when all is well"),
      ...problems("bad-parameter", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "get",
    path: "/v1/repair",
    operationId: "getRepair",
    tags: ["cluster"],
    summary: "How far anti-entropy is, over all members that can be reached",
    responses: { "200": json("Repair", "Its counts"), ...problems("bad-parameter", "stopping", "storage-failed") },
  },
  {
    method: "post",
    path: "/v1/repair",
    operationId: "startRepair",
    tags: ["cluster"],
    summary: "Let every member compare its replicas with the others' now, and mend what differs",
    responses: {
      "202": json("Repair", "All members that can be reached have begun"),
      ...problems("bad-parameter", "overloaded", "stopping", "storage-failed"),
    },
  },
];
