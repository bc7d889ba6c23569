import { type ApiObject, inspectStandbys, type Kind } from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { Clock } from '@berth/world';
import { Gauge, type Registry } from 'prom-client';

/** Exports the age of each standby copy beside the interval that its claim asks for. */
export function standbyMetrics(registry: Registry, cache: Pick<ObjectCache, 'of'>, clock: Pick<Clock, 'wallMs'>): void {
  const list = <T extends ApiObject>(kind: Kind<T>) => cache.of(kind).list();
  const gauge = (name: string, help: string, field: 'ageSeconds' | 'intervalSeconds'): Gauge =>
    new Gauge({
      name,
      help,
      labelNames: ['namespace', 'persistentvolumeclaim'],
      registers: [registry],
      collect() {
        this.reset();
        for (const standby of inspectStandbys(list, clock.wallMs()).standbys)
          this.set(
            { namespace: standby.namespace, persistentvolumeclaim: standby.name },
            standby[field] ?? Number.POSITIVE_INFINITY,
          );
      },
    });
  gauge(
    'berth_volume_standby_age_seconds',
    "Age of the data in a claim's standby copy; infinite while it has none.",
    'ageSeconds',
  );
  gauge(
    'berth_volume_standby_interval_seconds',
    'The interval at which a claim asks for its standby copy to be refreshed.',
    'intervalSeconds',
  );
}
