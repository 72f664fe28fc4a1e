/** Runs the script of quick-node.ts with V8's code cache. With KVORUM_TEST_RECORD it writes that cache when it ends. */
const { readFileSync, writeFileSync } = require("node:fs");
const { createRequire } = require("node:module");
const { debuglog } = require("node:util");
const { Script } = require("node:vm");

const { bin, bundle } = JSON.parse(readFileSync(`${__dirname}/shipped.json`, "utf8"));
const filename = `${__dirname}/script.js`;
const cache = `${__dirname}/cache`;
const isRecording = process.env.KVORUM_TEST_RECORD !== undefined;
const cachedData = isRecording ? undefined : readFileSync(cache);
const script = new Script(readFileSync(filename, "utf8"), { filename, cachedData });
debuglog("quick-node")("cache rejected: %s", script.cachedDataRejected);
if (isRecording) {
  // V8 accepts a cache only with the flags that it had when the cache was written, and a node changes them after its start.
  require("node:v8").setFlagsFromString = () => undefined;
  process.on("exit", () => writeFileSync(cache, script.createCachedData()));
}

const loaded = {};
process.argv[1] = bin;
script.runInThisContext()(loaded, createRequire(bundle));
void loaded.exports.main(process.argv);
