/**
 * Generates an idempotency key (an operation ID) for a put or a delete that has none, so that members recognize a retry
 * (I72).
 */

const ID_BYTES = 16;
/**
 * The size of the counter in an operation ID, the idempotency key that the client generates for a write. Seven bytes
 * hold every integer that a JavaScript number can count to.
 */
const COUNTER_BYTES = 7;

/**
 * Returns a function that generates unique operation IDs, which serve as the idempotency keys of writes. Each consists
 * of random bytes, which are the same for all IDs of that function, followed by a counter.
 */
export function operationIds(): () => Uint8Array {
  const name = crypto.getRandomValues(new Uint8Array(ID_BYTES - COUNTER_BYTES));
  let count = 0;
  return () => {
    const id = new Uint8Array(ID_BYTES);
    id.set(name);
    for (let at = ID_BYTES - 1, left = count++; left > 0; at--) {
      id[at] = left % 256;
      left = Math.floor(left / 256);
    }
    return id;
  };
}
