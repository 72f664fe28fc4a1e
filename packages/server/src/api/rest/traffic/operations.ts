/** The routes that report on clients' traffic and on the members' use of resources. */
import { json, problems, read } from "../openapi/responses.js";
import * as parameters from "../openapi/parameters.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

const hotLimit = parameters.query("limit", "The maximum number of keys per node", {
  type: "integer",
  minimum: 1,
  maximum: 50,
  default: 20,
});

export const trafficOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/v1/traffic",
    needs: "observe",
    metric: "traffic",
    handle: handlers.traffic,
    operationId: "getTraffic",
    tags: ["traffic"],
    summary: "Get each node's request rates, latencies, errors and shed load for the last hour",
    parameters: [parameters.timeout],
    responses: {
      "200": json("Traffic", "One series per metric, with a sample every 15 seconds"),
      ...problems(...read),
    },
  },
  {
    method: "GET",
    path: "/v1/hot-keys",
    needs: ["observe", "list"],
    metric: "traffic",
    handle: handlers.hotKeys,
    operationId: "getHotKeys",
    tags: ["traffic"],
    summary: "Get each node's most frequently requested keys in the last minute",
    parameters: [hotLimit, parameters.timeout],
    responses: { "200": json("HotKeys", "The keys, hottest first"), ...problems(...read) },
  },
  {
    method: "GET",
    path: "/v1/slow-requests",
    needs: ["observe", "list"],
    metric: "traffic",
    handle: handlers.slowRequests,
    operationId: "getSlowRequests",
    tags: ["traffic"],
    summary: "Get the latest requests that took longer than a node's --slow-request, with their traces",
    parameters: [parameters.timeout],
    responses: { "200": json("SlowRequests", "The requests, newest first"), ...problems(...read) },
  },
  {
    method: "GET",
    path: "/v1/usage",
    needs: "observe",
    metric: "traffic",
    handle: handlers.usage,
    operationId: "getUsage",
    tags: ["cluster"],
    summary: "Get each node's key count, disk usage, CPU time and uptime",
    parameters: [parameters.timeout],
    responses: { "200": json("Usage", "The nodes that responded"), ...problems(...read) },
  },
];
