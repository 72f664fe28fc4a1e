/** The metric for when a node's TLS certificate expires. */
import { Gauge, type Registry } from "prom-client";

export function addCertificateMetrics(registry: Registry, endsAtMs: () => number): void {
  new Gauge({
    name: "kvorum_certificate_expiry_timestamp_seconds",
    help: "When this node's certificate or one of its CA certificates expires, whichever is first; only with TLS",
    registers: [registry],
    collect() {
      this.set(endsAtMs() / 1000);
    },
  });
}
