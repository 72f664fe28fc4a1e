/** The operations that the door serves. All others are answered with `UnknownOperationException`. */
import type { Operation } from "../operation.js";

/** Those of the target `DynamoDB_20120810`. */
export const operations: Readonly<Record<string, Operation>> = {};

/** Those of the target `DynamoDBStreams_20120810`. */
export const streamOperations: Readonly<Record<string, Operation>> = {};
