import { existsSync, openSync } from 'node:fs';
import { createRequire } from 'node:module';
import { getEnvironmentData, setEnvironmentData, Worker, type WorkerOptions } from 'node:worker_threads';
import { readFromArchive, resolveDirectly } from './module-hooks.ts';

const root = new URL('../../', import.meta.url).href;

/**
 * A package manager replaces the files of a running process. A built package therefore has a copy of its modules in one
 * file, which stays readable because it is opened at the start. A checkout has none.
 */
const archive = openArchive();

function openArchive(): number | undefined {
  const key = 'berth module archive';
  const file = new URL('modules.archive', import.meta.url);
  const descriptor = getEnvironmentData(key) ?? (existsSync(file) ? openSync(file, 'r') : undefined);
  if (typeof descriptor !== 'number') return undefined;
  setEnvironmentData(key, descriptor);
  return descriptor;
}

const modules: (() => unknown)[] = [];
const workers: URL[] = [];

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
 * Returns a function that loads a module at its first call, synchronously and from the build that is running. Call this
 * at the top level of a module, so that the build finds it. Code that runs in a simulation must not load modules.
 */
export function onDemand<Module>(parentUrl: string, specifier: string): () => Module {
  let loaded: Module | undefined;
  const load = (): Module => {
    const hooks = archive === undefined ? undefined : readFromArchive(root, archive);
    try {
      return createRequire(parentUrl)(specifier) as Module;
    } finally {
      hooks?.deregister();
    }
  };
  const get = (): Module => (loaded ??= load());
  modules.push(get);
  return get;
}

/** Like `onDemand`, for the main module of worker threads. Each call of the result starts a thread. */
export function workerOnDemand(url: URL): (options: WorkerOptions) => Worker {
  workers.push(url);
  const hooks = archive === undefined ? resolveDirectly : readFromArchive;
  const code = `const hooks = (${hooks})(${JSON.stringify(root)}, ${archive});
await import(${JSON.stringify(url)});
hooks.deregister();`;
  return (options) => new Worker(moduleUrl(code), options);
}

/** Loads every module that has been declared with `onDemand`, and returns the main modules of the worker threads. */
export function loadAllOnDemand(): readonly URL[] {
  // A module may declare further ones, which the loop reaches too.
  for (const load of modules) load();
  return workers;
}
