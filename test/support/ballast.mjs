/**
 * Preloaded into a node: buffers that stand in for the index of millions of keys. The node starts with so many of them as
 * `KVORUM_TEST_BALLAST` says, and each SIGURG adds one.
 */
const STEP_BYTES = 24 * 2 ** 20;
const ballast = [];
const grow = () => ballast.push(Buffer.alloc(STEP_BYTES, 1));

while (ballast.length < Number(process.env.KVORUM_TEST_BALLAST)) grow();
process.on("SIGURG", () => {
  grow();
  console.error(`ballast ${ballast.length}`);
});
