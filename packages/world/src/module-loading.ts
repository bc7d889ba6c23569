import { openSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { getEnvironmentData, setEnvironmentData, Worker, type WorkerOptions } from 'node:worker_threads';
import { type OpenFiles, readOpenFiles, resolveDirectly } from './module-hooks.ts';

const root = new URL('../../', import.meta.url).href;

/** A package runs a bundle (`scripts/bundle.mjs`); a checkout runs its sources. */
export const isBundled: boolean = import.meta.url.endsWith('.js');

const openFilesKey = 'berth bundle files';
const openFiles = (): OpenFiles => (getEnvironmentData(openFilesKey) ?? {}) as OpenFiles;

/**
 * Opens the files of the bundle that `onDemand` and `workerOnDemand` may need later. They then stay readable when a
 * package manager replaces or removes the files of the running process.
 */
export function keepBundleOpen(): void {
  if (!isBundled) return;
  const paths = JSON.parse(readFileSync(new URL('on-demand.json', import.meta.url), 'utf8')) as readonly string[];
  const urls = paths.map((path) => new URL(path, root));
  setEnvironmentData(openFilesKey, Object.fromEntries(urls.map((url) => [url.href, openSync(url, 'r')])));
}

let resolvesDirectly = false;

/** Makes all later imports of this thread faster. Call it before the program's modules are imported. */
export function speedUpImports(): void {
  if (!resolvesDirectly) resolveDirectly(root);
  resolvesDirectly = true;
}

/** A flag for Node that has the effect of `speedUpImports` in a new process. */
export const fastImportsFlag: string = `--import=${moduleUrl(`(${resolveDirectly})(${JSON.stringify(root)});`)}`;

function moduleUrl(code: string): URL {
  return new URL(`data:text/javascript,${encodeURIComponent(code)}`);
}

/**
 * Returns a function that loads a module at its first call, synchronously and from the build that is running. The
 * arguments must be `import.meta.url` and a string literal, or the build fails. Code that runs in a simulation must not
 * load modules.
 */
export function onDemand<Module>(parentUrl: string, specifier: string): () => Module {
  let loaded: Module | undefined;
  const load = (): Module => {
    const hooks = isBundled ? readOpenFiles(openFiles()) : undefined;
    try {
      return createRequire(parentUrl)(specifier) as Module;
    } finally {
      hooks?.deregister();
    }
  };
  return () => (loaded ??= load());
}

/**
 * Like `onDemand`, for the main module of worker threads. Each call of the result starts a thread. The argument must be
 * `new URL` of a string literal and `import.meta.url`.
 */
export function workerOnDemand(url: URL): (options: WorkerOptions) => Worker {
  return (options) => {
    const [hooks, argument] = isBundled ? [readOpenFiles, openFiles()] : [resolveDirectly, root];
    const code = `const hooks = (${hooks})(${JSON.stringify(argument)});
await import(${JSON.stringify(url)});
hooks.deregister();`;
    return new Worker(moduleUrl(code), options);
  };
}
