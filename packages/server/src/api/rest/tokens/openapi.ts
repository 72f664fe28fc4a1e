/** The operations about tokens, as OpenAPI describes them. */
import { json, jsonContent, problems, type OperationDescription } from "../openapi/responses.js";
import { memberInPath } from "../openapi/parameters.js";

const tags = ["access"];
const created = problems("bad-parameter", "too-large", "quorum-not-met", "storage-failed");

export const tokenOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/whoami",
    operationId: "whoami",
    tags,
    summary: "The name of the request's token",
    responses: { "200": json("Caller", "The caller"), ...problems("overloaded") },
  },
  {
    method: "get",
    path: "/v1/tokens",
    operationId: "listTokens",
    tags,
    summary: "List the valid tokens, without their secrets",
    responses: { "200": json("TokenList", "The tokens"), ...problems("overloaded", "quorum-not-met") },
  },
  {
    method: "post",
    path: "/v1/tokens",
    operationId: "createToken",
    tags,
    summary: "Create a token for an application or a person",
    requestBody: { required: true, content: jsonContent("TokenOrder") },
    responses: { "201": json("NewToken", "The token"), ...created },
  },
  {
    method: "delete",
    path: "/v1/tokens/{name}",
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
    method: "post",
    path: "/v1/join-tokens",
    operationId: "createJoinToken",
    tags,
    summary: "Create a single-use token that lets a node with this name join",
    requestBody: { required: true, content: jsonContent("JoinTokenOrder") },
    responses: { "201": json("NewToken", "The token"), ...created },
  },
];
