import { type APIService, ApiError, formatTime, resources } from '@berth/api';
import type { Registry } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { ExtensionApi } from './extension-apis.ts';

export interface AvailabilityReportsOptions {
  readonly registry: Pick<Registry, 'modify'>;
  readonly store: Pick<Store, 'status'>;
  readonly world: Pick<World, 'clock'>;
  readonly log: Pick<Logger, 'debug'>;
}

const requester = { user: 'system:aggregator', groups: ['system:servers'] } as const;

/** Updates the `Available` condition of an APIService. Every server probes, but only the leader writes. */
export function reportAvailability(
  options: AvailabilityReportsOptions,
  { apiService, availability }: ExtensionApi,
): void {
  const { log, registry, store, world } = options;
  const { leadership } = store.status();
  if (availability === undefined || leadership.kind !== 'leader') return;
  const { name } = apiService.metadata;
  const change = ({ metadata, ...current }: APIService): APIService | undefined => {
    const { conditions = [] } = current.status ?? {};
    const before = conditions.find(({ type }) => type === 'Available');
    if (metadata.uid !== apiService.metadata.uid || (before !== undefined && isSame(before, availability)))
      return undefined;
    const lastTransitionTime =
      before?.status === availability.status ? before.lastTransitionTime : formatTime(world.clock.wallMs());
    const next = {
      type: 'Available',
      ...availability,
      ...(lastTransitionTime === undefined ? {} : { lastTransitionTime }),
    };
    const others = conditions.filter(({ type }) => type !== 'Available');
    return { ...current, metadata, status: { conditions: [...others, next] } };
  };
  registry
    .modify(resources.apiServices, { name }, 'status', change, {
      requester,
      cause: 'controller:aggregation',
      fence: leadership.fence,
    })
    .catch((error: unknown) => {
      // The next probe retries the update.
      if (!(error instanceof ApiError && error.reason === 'NotFound'))
        log.debug({ err: error, name }, 'failed to update the Available condition of an APIService');
    });
}

function isSame(
  before: { readonly status: string; readonly reason?: string; readonly message?: string },
  now: NonNullable<ExtensionApi['availability']>,
): boolean {
  return before.status === now.status && before.reason === now.reason && before.message === now.message;
}
