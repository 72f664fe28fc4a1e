/** The cases of `npm run bench -- requests`. */
import type { RequestCase } from "./case.js";
import { dynamodbCases } from "./dynamodb.js";
import { restCases } from "./rest.js";

export const requestCases: readonly RequestCase[] = [restCases, dynamodbCases].flat();
