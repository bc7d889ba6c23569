import { areRoutesCompiled } from '@berth/controllers';
import type { SectionContext } from '../sections/section-provider.ts';

/**
 * Returns a function that gives a part of the compiled routes without blocking. During a long compilation, it gives
 * that of the last complete one, or undefined before the first, and the section is built again afterwards.
 */
export function latestRoutes<T>({ cache, invalidate }: SectionContext, read: () => T): () => T | undefined {
  let latest: T | undefined;
  const onCompiled = (): void => {
    invalidate();
    try {
      latest = read();
    } catch {
      // The session that reads the section gets the same error, and reports it.
    }
  };
  return () => {
    if (areRoutesCompiled(cache, onCompiled)) latest = read();
    return latest;
  };
}
