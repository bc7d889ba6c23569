import { Histogram, type Registry } from 'prom-client';

const daySeconds = 86_400;
/** The kubernetes-mixin's alerts have their thresholds at 1 and 7 days. */
const bucketDays = [0.25, 0.5, 1, 2, 4, 7, 30, 90, 180, 360];

/** The returned function records the client certificate of one request. */
export function certificateExpiryMetric(registry: Registry): (remainingSeconds: number) => void {
  const histogram = new Histogram({
    name: 'apiserver_client_certificate_expiration_seconds',
    help: 'Remaining lifetime of the client certificates that authenticated requests.',
    buckets: bucketDays.map((days) => days * daySeconds),
    registers: [registry],
  });
  return (remainingSeconds) => histogram.observe(remainingSeconds);
}
