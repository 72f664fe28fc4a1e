/** The operations about clients' requests, as OpenAPI describes them. */
import { json, problems, read, type OperationDescription } from "../openapi/responses.js";
import * as parameters from "../openapi/parameters.js";

const hotLimit = parameters.query("limit", "How many keys of each member at most", {
  type: "integer",
  minimum: 1,
  maximum: 50,
  default: 20,
});

export const trafficOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/traffic",
    operationId: "getTraffic",
    tags: ["traffic"],
    summary: "Request rates, latencies, errors and refused load of the last hour, for each member",
    parameters: [parameters.timeout],
    responses: { "200": json("Traffic", "A list for each figure, a sample every 15 seconds"), ...problems(...read) },
  },
  {
    method: "get",
    path: "/v1/hot-keys",
    operationId: "getHotKeys",
    tags: ["traffic"],
    summary: "The keys that clients asked each member for most in the last minute",
    parameters: [hotLimit, parameters.timeout],
    responses: { "200": json("HotKeys", "The hottest keys first"), ...problems(...read) },
  },
  {
    method: "get",
    path: "/v1/slow-requests",
    operationId: "getSlowRequests",
    tags: ["traffic"],
    summary: "The last requests that took longer than a member's --slow-request, each with its trace",
    parameters: [parameters.timeout],
    responses: { "200": json("SlowRequests", "The newest first"), ...problems(...read) },
  },
  {
    method: "get",
    path: "/v1/usage",
    operationId: "getUsage",
    tags: ["cluster"],
    summary: "The keys, disk, processor time and uptime of each member",
    parameters: [parameters.timeout],
    responses: { "200": json("Usage", "The members that answered"), ...problems(...read) },
  },
];
