/** A program that uses the client alone, without the types of Node.js; packages.test.ts compiles it beside program.ts. */
import { connect, json, resolvers } from "@kvorum/client";

const kv = await connect("127.0.0.1:7401");
const numbers = kv.bucket("numbers", { codec: json<number>(), resolve: resolvers.max<number>() });
export const found: number | undefined = (await numbers.get("k"))?.value;
