/**
 * Tests a member's certificate files with a real TLS handshake: the member connects to itself, in memory, as two
 * members would. That finds problems which the checks of the files miss, such as weak signatures and a certificate
 * authority's constraints.
 */
import { duplexPair } from "node:stream";
import { connect, createServer, type SecureContextOptions } from "node:tls";

/**
 * Tests a member's certificate files by a TLS handshake of the member with itself, in memory.
 * @throws Error if the handshake fails, with the reason that TLS gives
 */
export async function trialHandshake(files: SecureContextOptions): Promise<void> {
  const [near, far] = duplexPair();
  try {
    await new Promise<void>((resolve, reject) => {
      createServer({ ...files, requestCert: true, rejectUnauthorized: false })
        .on("tlsClientError", reject)
        .on("secureConnection", (socket) => {
          socket.on("error", reject);
          if (socket.authorized) socket.write("!");
          else reject(new Error(String(socket.authorizationError)));
        })
        .emit("connection", far);
      connect({ ...files, socket: near, checkServerIdentity: () => undefined })
        .on("error", reject)
        .once("data", () => resolve());
    });
  } catch (cause) {
    throw new Error(`TLS refuses tls.crt with this ca.crt: ${(cause as Error).message}`, { cause });
  } finally {
    near.destroy();
    far.destroy();
  }
}
