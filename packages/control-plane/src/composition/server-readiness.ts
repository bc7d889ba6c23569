import type { ObjectCache } from '@berth/registry';
import type { Store } from '@berth/store';
import { onSharedTick, type World } from '@berth/world';
import type { HealthCheck, Readiness } from '../http/readiness.ts';

/** If no timer has run for this long, the event loop is stuck and the process needs a restart. */
const stuckAfterMs = 10_000;
const beatMs = 1_000;

export interface ServerReadiness extends Readiness, Disposable {
  /**
   * Why this server is no longer a cluster member, or undefined while it is. Agents and clients must switch servers
   * permanently.
   */
  removal(): string | undefined;
}

export interface ServerReadinessOptions {
  readonly store: Pick<Store, 'status'>;
  readonly cache: Pick<ObjectCache, 'synced' | 'revision'>;
  readonly world: World;
  /** Whether this server's identity was revoked by its removal. */
  isRevoked(): boolean;
}

/** The non-blocking checks behind `/livez` and `/readyz`. */
export function serverReadiness({ store, cache, isRevoked, world }: ServerReadinessOptions): ServerReadiness {
  let lastBeatMs = world.clock.monotonicMs();
  const beat = onSharedTick(world.timers, beatMs, () => {
    lastBeatMs = world.clock.monotonicMs();
  });
  const removal = (): string | undefined => {
    if (isRevoked()) return 'this server was removed from its cluster';
    const { leadership } = store.status();
    return leadership.kind === 'leaderless' && leadership.removed === true ? leadership.reason : undefined;
  };
  return {
    removal,
    live() {
      const silentMs = world.clock.monotonicMs() - lastBeatMs;
      return [check('event-loop', silentMs < stuckAfterMs, `no timer has run for ${Math.round(silentMs)} ms`)];
    },
    ready() {
      const { leadership } = store.status();
      const why = leadership.kind === 'leaderless' ? leadership.reason : '';
      return [
        membership(removal()),
        check('store-has-leader', leadership.kind !== 'leaderless', why),
        check('cache-synced', cache.synced, 'the first listing of all objects is not complete'),
      ];
    },
    [Symbol.dispose]: () => beat[Symbol.dispose](),
  };
}

/** The reason is disclosed to all clients, because they must switch to another server permanently. */
function membership(removal: string | undefined): HealthCheck {
  const name = 'member-of-cluster';
  return removal === undefined ? { name, ok: true } : { name, ok: false, reason: removal, disclosed: true };
}

function check(name: string, ok: boolean, reason: string): HealthCheck {
  return ok ? { name, ok } : { name, ok, reason };
}
