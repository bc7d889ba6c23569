import { deepEqual } from '@berth/api';
import { type AnyObject, reviewedResources, routeReview } from '@berth/controllers';
import type { AdmissionStep, ObjectCache } from '@berth/registry';
import { KeyedMutex, runInTurns, type World } from '@berth/world';

/** The status of the object has further problems. */
const warningsMax = 5;

/**
 * Rejects an Ingress or Gateway API object that is over a limit of the built-in ingress, and warns about one that will
 * not be served. Concurrent writes can pass the limit of a namespace together; the compiler enforces it in any case.
 */
export function routeAdmission(cache: Pick<ObjectCache, 'of'>, world: World): AdmissionStep {
  // The writes of a namespace take turns, so that many of them do not fill one turn of the event loop.
  const namespaces = new KeyedMutex();
  return {
    name: 'route-limits',
    appliesTo: ({ resource }) => reviewedResources.includes(resource),
    async permit({ before }) {
      if (before === undefined || world.clock.thread === undefined) return;
      await namespaces.run(
        before.metadata.namespace ?? '',
        () => new Promise<void>((resolve) => world.timers.soon(resolve)),
      );
    },
    async admit(draft, { before, context, kind, operation }, errors) {
      if (operation !== 'create' && operation !== 'update') return;
      // The finalizers of an object that is over a limit can still be removed.
      if (before !== undefined && deepEqual(contentOf(before), contentOf(draft as AnyObject))) return;
      const review = await namespaces.run(draft.metadata.namespace ?? '', () =>
        runInTurns(world, routeReview(cache, kind.resource, draft as AnyObject)),
      );
      if ('excess' in review) errors.forbidden('spec', review.excess);
      else for (const warning of review.warnings.slice(0, warningsMax)) context.warn?.(warning);
    },
  };
}

function contentOf({ metadata, spec }: AnyObject & { readonly spec?: unknown }): unknown {
  return [spec, metadata.annotations ?? {}];
}
