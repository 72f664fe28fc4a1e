/** The operations about tokens. */
import { json, jsonContent, problems } from "../openapi/responses.js";
import { memberInPath } from "../openapi/parameters.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

const tags = ["access"];
const created = problems("bad-parameter", "too-large", "quorum-not-met", "storage-failed");

export const tokenOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/v1/whoami",
    needs: "credential",
    metric: "tokens",
    handle: handlers.whoami,
    operationId: "whoami",
    tags,
    summary: "The name of the request's token",
    responses: { "200": json("Caller", "The caller"), ...problems("overloaded") },
  },
  {
    method: "GET",
    path: "/v1/tokens",
    needs: "administer",
    metric: "tokens",
    handle: handlers.list,
    operationId: "listTokens",
    tags,
    summary: "List the valid tokens, without their secrets",
    responses: { "200": json("TokenList", "The tokens"), ...problems("overloaded", "quorum-not-met") },
  },
  {
    method: "POST",
    path: "/v1/tokens",
    needs: "administer",
    metric: "tokens",
    handle: handlers.create,
    operationId: "createToken",
    tags,
    summary: "Create a token for an application or a person",
    requestBody: { required: true, content: jsonContent("TokenOrder") },
    responses: { "201": json("NewToken", "The token"), ...created },
  },
  {
    method: "DELETE",
    path: "/v1/tokens/:name",
    needs: "administer",
    metric: "tokens",
    handle: handlers.revoke,
    operationId: "revokeToken",
    tags,
    summary: "Revoke a token; this also affects open connections",
    parameters: [{ ...memberInPath, description: "The token's name or ID" }],
    responses: {
      "200": json("RevokedTokens", "The token was revoked"),
      ...problems("not-found", "quorum-not-met", "storage-failed"),
    },
  },
  {
    method: "POST",
    path: "/v1/join-tokens",
    needs: "administer",
    metric: "tokens",
    handle: handlers.admitMember,
    operationId: "createJoinToken",
    tags,
    summary: "Create a single-use token that lets a node with this name join",
    requestBody: { required: true, content: jsonContent("JoinTokenOrder") },
    responses: { "201": json("NewToken", "The token"), ...created },
  },
];
