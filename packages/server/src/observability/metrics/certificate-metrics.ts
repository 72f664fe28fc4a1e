/** The metric of a node with TLS. */
import { Gauge, type Registry } from "prom-client";

export function addCertificateMetrics(registry: Registry, endsAtMs: () => number): void {
  new Gauge({
    name: "kvorum_certificate_expiry_timestamp_seconds",
    help: "The earliest end among this node's certificate and the authorities above it; only with TLS",
    registers: [registry],
    collect() {
      this.set(endsAtMs() / 1000);
    },
  });
}
