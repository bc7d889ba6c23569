import { type ClusterHealth, problemCodes } from '@berth/api/health';
import { Gauge, type Registry } from 'prom-client';

/**
 * Exports the health model. A scrape shows the result of the check that the previous scrape started, so it never waits for an unreachable
 * server or a test write.
 */
export function healthMetrics(registry: Registry, check: () => Promise<ClusterHealth>): AsyncDisposable {
  let latest: ClusterHealth | undefined;
  let running: Promise<void> | undefined;
  new Gauge({
    name: 'berth_health_problems',
    help: 'Problems of the health model, as of the previous scrape.',
    labelNames: ['code', 'severity'],
    registers: [registry],
    collect() {
      this.reset();
      for (const [code, { severity }] of Object.entries(problemCodes)) this.set({ code, severity }, 0);
      for (const { code, severity } of latest?.problems ?? []) this.inc({ code, severity });
      running ??= check()
        .then(
          (health) => {
            latest = health;
          },
          // The store is closing. The previous result stays.
          () => undefined,
        )
        .finally(() => {
          running = undefined;
        });
    },
  });
  return { [Symbol.asyncDispose]: async () => await running };
}
