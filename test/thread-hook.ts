// Node imports this file at the start of every thread in a test's process. See `thread-bundles.ts`.
import { registerHooks, setSourceMapsSupport } from 'node:module';
import { isMainThread } from 'node:worker_threads';

const bundles: Readonly<Record<string, string>> = JSON.parse(process.env['BERTH_THREAD_BUNDLES'] ?? '{}');

if (!isMainThread)
  registerHooks({
    resolve(specifier, context, next) {
      const url = Object.hasOwn(bundles, specifier) ? bundles[specifier] : undefined;
      if (url === undefined) return next(specifier, context);
      // Stack traces then name the source lines.
      setSourceMapsSupport(true);
      return { url, format: 'module', shortCircuit: true };
    },
  });
